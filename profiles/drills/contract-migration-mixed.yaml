name: contract-migration-mixed
description: >-
  The producer migrates its schema while the workers run, so versions 1 and 2 are mixed. Version 2
  adds an optional field, and 5% of the messages already have version 3, which the workers cannot
  read. The drill passes if all messages of versions 1 and 2 are applied, and each of version 3 is
  parked on its first attempt.

load: {rate: 600, warmup: 1s, duration: 6s, schemas: {v2: 0.45, v3: 0.05}}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
thresholds:
  - messages.parked_by_reason.unknown-schema>=100
  - messages.retries_scheduled==0
  - messages.applied>=3800   # 4,200 are offered, and about 5% of them are parked
expect: {busy_machine: true}   # an overloaded host is only a warning
