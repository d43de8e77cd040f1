# How long should a failed message wait before it is tried again? Run it with `spillway sweep tune-retry-tiers`.
name: tune-retry-tiers
description: >-
  The service behind the handlers is away for 3 s. Short tiers bring messages back soon after it is there again, and many times before; long ones
  spare the broker and the database, and let messages wait for nothing. The delays are a tenth of what they would be in production, and so is the
  outage: multiply both by ten, or set your own.

load:
  rate: 300
  warmup: 1s
  duration: 9s

workers:
  count: 2
  prefetch: 64
  concurrency: 16

retry:
  attempts: 100         # nothing is parked: what differs is when messages come back

topology:
  tiers: [500ms]

faults:
  - kind: workers.fail
    from: 2s
    for: 3s
    fail: {transient: 1}

expect:
  parked: 0

sweep:
  vary:
    - {key: topology.tiers, values: ["[100ms]", "[500ms]", "[500ms, 3s]", "[100ms, 500ms, 3s]"]}
  repeat: 2
