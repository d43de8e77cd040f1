name: parking-unavailable-reject
description: >-
  Like parking-unavailable, but the workers reject invalid messages and the broker parks them by
  at-least-once dead-lettering. While the parking queue has no binding, the work queue holds them.
  The drill passes if they are held, nothing is lost, and all of them are parked in the end. A
  broker that spillway started retries every 5 s; others retry every 180 s and need a longer load.

load:
  rate: 300
  warmup: 1s
  duration: 14s     # the fault ends at 8 s; add the broker's 5 s retry interval and 1 s of slack
  bad: [{kind: missing-field, share: 0.1}]
workers: {count: 2, prefetch: 200, concurrency: 64, ack_batch: 16}
topology: {park_via: reject}
faults:
  - {kind: topology.parking-unavailable, from: 1s, for: 7s}    # 7 s, because the broker's count of held messages lags by up to 6 s
thresholds:
  - faults.0.evidence.dead_letters_held>=20
  - messages.parked>=300
  - messages.overlaps==0
expect: {busy_machine: true}   # an overloaded host is only a warning
