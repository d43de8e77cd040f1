# Which prefetch is best? Set workers.service to your handler's service time, and run
# `spillway sweep tune-prefetch`.
name: tune-prefetch
description: >-
  Compares prefetch values for eight workers that each handle one message at a time. The mean
  service time is 20 ms, and utilisation is 70%. If the prefetch is too small, a worker idles while
  its ack and the next delivery are in transit. If it is too large, messages wait behind a slow one
  while another worker is idle. The smallest sufficient prefetch depends on the latency to the
  broker, so each value runs with and without 10 ms of added latency.

load:
  rate: 280
  warmup: 1s
  duration: 5s

workers:
  count: 8
  concurrency: 1
  ack_batch: 1          # each ack releases the next message, which isolates the effect of the prefetch
  service:
    distribution: exponential
    mean: 20ms

drain:
  timeout: 20s          # a prefetch that is too small leaves a backlog

sweep:
  vary:
    - {key: workers.prefetch, values: [1, 2, 8, 64]}
    - {key: network.broker_delay, values: [0s, 10ms]}
  repeat: 2
