name: ack-auto
description: >-
  The broker acks each delivery automatically when it sends it, and worker processes are killed
  (SIGKILL) just before a COMMIT, 20 times under load. It shows that the messages sent to a killed
  worker are lost. Together, the four ack drills show what each ack point loses and duplicates.

load: {rate: 600, warmup: 1s, duration: 10s}
workers: {count: 2, processes: 2, prefetch: 50, concurrency: 8, ack_batch: 16, ack: auto}
topology: {delivery_limit: -1}
faults:
  - {kind: workers.kill, point: before-commit, times: 20, from: 500ms, for: 9s}
thresholds:
  - faults.0.evidence.rounds>=20
  - messages.lost>=10
  - messages.duplicate_effects==0
expect: {busy_machine: true, lost: 6600}   # busy_machine: an overloaded host is only a warning; lost: all 6,600 may be lost, because the drill measures how many are
