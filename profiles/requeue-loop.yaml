# A mistake: this run fails on purpose. delayed-retry.yaml has the same fault and a remedy.
name: requeue-loop
description: >-
  The requeue loop, a mistake: every attempt fails for 3 s, and the workers return each failed
  message to its queue without a delay. It comes back at once, uses up its deliveries long before
  the failure ends, and is parked although it is valid. Any strategy with a delay parks nothing.

load: {rate: 100, duration: 10s}
topology:
  strategy: requeue
  tiers: [1s, 4s]   # the delays of any other strategy
faults:
  - {kind: workers.fail, from: 2s, for: 3s, fail: {transient: 1}}
expect: {busy_machine: true, parked: 0}   # only the counts matter
