name: crash-before-commit
description: >-
  Worker processes are killed (SIGKILL) just before COMMIT, 50 times under load. The inbox claim and
  the stock update are in an open transaction, so PostgreSQL rolls them back and the broker
  redelivers. The drill passes if nothing is lost or partially applied: each message has changed the
  stock exactly once.

load: {rate: 600, warmup: 1s, duration: 18s}
workers: {count: 2, processes: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
topology: {delivery_limit: -1}   # no limit: each kill requeues all prefetched messages, and a limit would park them
faults:
  - {kind: workers.kill, point: before-commit, times: 50, from: 500ms, for: 17s}
thresholds:
  - faults.0.evidence.rounds>=50
  - messages.redelivered>=50
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
