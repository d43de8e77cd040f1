# Which retry delays are best? Run `spillway sweep tune-retry-tiers`.
name: tune-retry-tiers
description: >-
  Compares retry delays during a 3 s outage of the handlers' dependency. Short delays retry soon
  after it recovers, but also many times before. Long delays reduce the load on the broker and the
  database, but keep messages waiting after the recovery. The delays and the outage are a tenth of
  production values: multiply both by ten, or set your own.

load:
  rate: 300
  warmup: 1s
  duration: 9s

workers:
  count: 2
  prefetch: 64
  concurrency: 16

retry:
  attempts: 100         # nothing is parked, so only the timing of the retries differs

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
