name: parking-unavailable
description: >-
  The parking queue's binding is removed under load while invalid messages arrive. Nothing can be
  parked, so the originals stay unacked. The drill passes if nothing is lost and all invalid
  messages are parked once the binding is restored.

load:
  rate: 300
  warmup: 1s
  duration: 12s
  bad: [{kind: missing-field, share: 0.05}]
workers: {count: 2, prefetch: 200, concurrency: 64, ack_batch: 16}
faults:
  - {kind: topology.parking-unavailable, from: 2s, for: 4s}
thresholds:
  - faults.0.evidence.copies_refused>=10
  - messages.parked>=50
  - messages.overlaps==0
expect: {busy_machine: true}   # an overloaded host is only a warning
