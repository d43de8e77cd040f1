name: crash-after-commit
description: >-
  Worker processes are killed (SIGKILL) between COMMIT and ack, 50 times under load. Each delivery
  that was committed but not acked is redelivered. The drill passes if each message has changed the
  stock once, and the inbox has absorbed at least one duplicate per kill.

load: {rate: 600, warmup: 1s, duration: 18s}
workers: {count: 2, processes: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
topology: {delivery_limit: -1}   # no limit: each kill requeues all prefetched messages, and a limit would park them
faults:
  - {kind: workers.kill, point: after-commit, times: 50, from: 500ms, for: 17s}
thresholds:
  - faults.0.evidence.rounds>=50
  - messages.duplicate_deliveries>=50
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
