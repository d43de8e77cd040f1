name: broker-kill
description: >-
  The broker is killed (SIGKILL) under load and restarted. The drill passes if every confirmed message
  survives, unconfirmed messages are republished with the same id, and each message takes effect
  once.

load: {rate: 600, warmup: 1s, duration: 22s, shed_after: 60s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
topology: {delivery_limit: -1}
faults:
  - {kind: broker.kill, from: 6s, for: 2s}
thresholds:
  - faults.0.evidence.silent_seconds>=2
  - signals.reconnects>=3
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
