name: contract-migration-beside
description: >-
  The producer introduces schema version 3, which the workers cannot read yet, under a separate
  message type. It keeps publishing the same events in version 2. The drill passes if the workers
  ignore the new type, apply the events that they can read, and park nothing.

load: {rate: 600, warmup: 1s, duration: 6s, schemas: {v2: 0.5, v3: 0.25, v3_type: own}}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
thresholds:
  - messages.ignored>=900   # about a quarter of the 4,200 offered messages have version 3
  - messages.applied>=2900
  - messages.retries_scheduled==0
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
