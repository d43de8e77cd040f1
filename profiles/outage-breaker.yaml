# The fault of outage.yaml, with a circuit breaker. Compare the two.
name: outage-breaker
description: >-
  PostgreSQL is stopped for 15 s under load, with a circuit breaker in front of the handlers. The
  breaker opens after the first failures and pauses consumption, so the backlog waits in the work
  queue instead of the retry tiers, no attempts are wasted, and no retry storm follows. The profile
  shows the cost of a breaker, a backlog to drain, for comparison with that of a storm.

load:
  rate: 400
  warmup: 5s
  duration: 40s   # the fault ends at 23 s, so that the recovery happens under load

workers:
  count: 2
  prefetch: 50
  concurrency: 8
  breaker:
    enabled: true
    failure_ratio: 0.5
    window: 1s          # 200 calls of a worker: enough samples, yet short enough to open early
    min_samples: 20
    open_for: 500ms     # maximum delay in noticing that the database is back
    half_open_probes: 3

retry:
  attempts: 20
  unknown_attempts: 20

topology:
  tiers: [5s, 30s, 5m]
  time_scale: 0.02  # as in outage.yaml

faults:
  - kind: postgres.stop
    from: 8s
    for: 15s

drain:
  timeout: 60s

thresholds:
  - retry_storm.amplification<1.1
  - oldest_age_seconds.unsettled.max>=15s

expect:
  parked: 0
