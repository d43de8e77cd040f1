# How long should a failed message wait before it is tried again? Run it with `spillway sweep tune-retry-tiers`.
name: tune-retry-tiers
description: >-
  The service behind the handlers is down for 30 s. Short tiers bring messages back soon after it recovers, and many times before; long ones
  spare the broker and the database, but let messages wait longer. The tiers are those of production. Runs are ten times faster
  (topology.time_scale), so the fault lasts 3 s.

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
  tiers: [5s]
  time_scale: 0.1

faults:
  - kind: workers.fail
    from: 2s
    for: 3s
    fail: {transient: 1}

expect:
  parked: 0

sweep:
  vary:
    - {key: topology.tiers, values: ["[1s]", "[5s]", "[5s, 30s]", "[1s, 5s, 30s]"]}
  repeat: 2
