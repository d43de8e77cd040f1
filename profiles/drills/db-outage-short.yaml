name: db-outage-short
description: >-
  PostgreSQL is stopped under load and restarted before any message exhausts its retry budget.
  Messages wait in the retry tiers during the outage. The drill passes if all of them are applied in
  the end and none is parked.

load: {rate: 400, warmup: 1s, duration: 14s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
retry: {attempts: 40, unknown_attempts: 40}
topology: {tiers: [5s, 30s, 5m], time_scale: 0.01}
faults:
  - {kind: postgres.stop, from: 2s, for: 5s}
thresholds:
  - messages.retries_scheduled>=500
  - retry_storm.recovery_seconds>0
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
