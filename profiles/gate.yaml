# For regression gates: a change in performance shows up as a change in throughput, the rate of
# completed messages.
name: gate
description: >-
  The offered load slightly exceeds the workers' capacity, so they are always busy. Throughput then
  depends on handler time and database latency, and on little else, which keeps the noise between
  runs low even on a shared machine. Use it as the reference profile of a gate.

load:
  rate: 900       # capacity is about 760 msg/s: 32 handlers, each 40 ms plus its transaction
  warmup: 1s
  duration: 6s

workers:
  count: 2
  concurrency: 16
  prefetch: 64
  service:
    mean: 40ms    # much longer than the transaction, so that machine noise matters little

thresholds:
  - messages.retries_scheduled==0

expect:
  parked: 0
