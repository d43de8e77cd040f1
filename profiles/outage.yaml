# The fault of outage-breaker.yaml, without a circuit breaker. Compare the two.
name: outage
description: >-
  PostgreSQL is stopped for 15 s under load, without a circuit breaker. Each message that arrives
  during the outage fails, passes through the retry tiers, fails again, and returns in a retry storm
  once the database is back. The profile shows the cost of retries (deliveries per message), the age
  of the oldest message, and the recovery time after the fault. No message is lost or parked.

load:
  rate: 400
  warmup: 5s
  duration: 40s   # the fault ends at 23 s, so that the recovery happens under load

workers:
  count: 2
  prefetch: 50
  concurrency: 8
  breaker:
    enabled: false

retry:
  attempts: 20    # the last tier's delay is 6 s, so no message reaches this limit in 15 s
  unknown_attempts: 20

topology:
  tiers: [5s, 30s, 5m]
  time_scale: 0.02  # 100 ms, 600 ms and 6 s: at this scale, the 15 s outage stands for 12 minutes

faults:
  - kind: postgres.stop
    from: 8s
    for: 15s

drain:
  timeout: 60s

thresholds:
  - retry_storm.amplification>1.2
  - retry_storm.debt_max>0
  - retry_storm.recovery_seconds>0
  - oldest_age_seconds.unsettled.max>=15s

expect:
  parked: 0
