# The fault of metastable.yaml, with a retry budget for each worker.
name: metastable-cured
description: >-
  A retry budget prevents the failure of the metastable profile, with the same load, service
  and fault. Each worker limits its retries to 10% of its first attempts plus 0.5 per second. Messages over the
  budget are parked instead of retried, so calls never exceed the service's capacity, and it
  recovers as soon as the fault ends. The parked messages are then redriven to the work queue at a
  sustainable rate, and all of them are applied in the end.

load:
  rate: 30
  warmup: 2s
  duration: 48s

workers:
  count: 2
  prefetch: 75
  concurrency: 75
  ack_batch: 8
  handler_timeout: 2s
  service:
    mean: 80ms
    slots: 4

inbox:
  strategy: batch

retry:
  attempts: 1000
  unknown_attempts: 1000
  tokens:
    ratio: 0.1
    floor: 0.5
    over: park

topology:
  tiers: [500ms]
  delivery_limit: -1

faults:
  - kind: workers.fail
    from: 8s
    for: 8s
    fail: {transient: 1}

drain:
  timeout: 20s

redrive:
  rate: 25            # half of the service's capacity

thresholds:
  - retry_storm.outcome==recovered
  - retry_storm.amplification<2
  - redrive.moved>100

expect:
  busy_machine: true  # only the outcome matters, not the latencies
  parked: 0
