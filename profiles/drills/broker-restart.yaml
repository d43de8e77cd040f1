name: broker-restart
description: >-
  The broker is stopped gracefully under load and restarted. The drill passes if every confirmed
  message survives, unconfirmed messages are republished with the same id, and each message takes
  effect once.

load: {rate: 600, warmup: 1s, duration: 22s, shed_after: 60s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
topology: {delivery_limit: -1}
faults:
  - {kind: broker.restart, from: 6s, for: 2s}
thresholds:
  - faults.0.evidence.silent_seconds>=2   # time without a response to a publish
  - signals.reconnects>=3
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
