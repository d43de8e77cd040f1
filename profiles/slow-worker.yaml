# One pod is slow. Run it again with --prefetch 6.
name: slow-worker
description: >-
  One of three workers takes five times as long as the others. The broker still fills its prefetch of
  50, so those messages wait 5 s while the other workers have idle handlers, and the run fails. With
  a prefetch of 6, the slow worker holds only what it is working on, and the others take the rest.

load:
  rate: 80
  duration: 15s

workers:
  count: 3
  prefetch: 50
  concurrency: 6
  service: {mean: 120ms}

faults:
  - {kind: workers.slow, workers: 1, factor: 5, from: 0s, for: 15s}

thresholds:
  - p99<2s

expect:
  busy_machine: true  # the wait follows from the prefetch, not from CPU time
