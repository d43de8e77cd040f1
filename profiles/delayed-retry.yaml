# The fault of requeue-loop.yaml, with a remedy. Compare the two.
name: delayed-retry
description: >-
  The broker's delayed retry, a remedy for the requeue loop: every attempt fails for 3 s, and the
  workers return each failed message to its queue. The broker holds it back for 1 s longer after
  each failure, so it outlasts the fault without a retry queue, and nothing is parked. RabbitMQ can
  do that since 4.3.1.

load: {rate: 100, duration: 10s}
topology:
  strategy: delayed-retry
  tiers: [1s, 4s]   # the shortest and the longest delay
faults:
  - {kind: workers.fail, from: 2s, for: 3s, fail: {transient: 1}}
expect: {busy_machine: true, parked: 0}   # only the counts matter
