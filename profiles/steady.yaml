# The baseline: run it first, and compare later runs with it.
name: steady
description: >-
  A constant load without faults, well below the end-to-end capacity of two cores. Every message is
  confirmed and applied once, nothing is retried, and the latencies reflect the servers rather than
  queueing. Use it as the baseline for a machine.

load:
  # Far below capacity, so that the latencies include no queueing. "spillway search steady" finds the
  # capacity of your machine.
  rate: 1200
  duration: 30s   # no warm-up, so exactly rate x duration messages are offered

# Batched commits need many concurrent deliveries: a worker's handlers all wait for the batch's COMMIT.
workers:
  count: 2
  prefetch: 256
  concurrency: 64
  ack_batch: 64

inbox:
  strategy: batch

thresholds:
  - messages.retries_scheduled==0
  - latency_seconds.acceptance.p99<500ms
  - latency_seconds.sojourn.p99<1s

expect:
  parked: 0
