# The study's outage: how does each retry strategy cope with it? (make lab STUDY=retries, docs/design/evidence.md)
name: study-outage
description: >-
  PostgreSQL is stopped for 4 s under load. Handlers call a service with a capacity of 300 calls/s
  on any machine, so retries compete with first attempts for it; load.rate is a fraction of that
  capacity. Only the retry strategy and its settings differ between runs.

load:
  rate: 240
  warmup: 2s
  duration: 30s       # 22 s follow the 4 s outage, to leave time for the recovery

workers:
  count: 2
  prefetch: 100
  concurrency: 24
  ack_batch: 16
  service:
    mean: 20ms
    slots: 6          # 6 / 20 ms = 300 calls/s

retry:
  attempts: 1000      # no message runs out of attempts, so the strategy determines the outcome
  unknown_attempts: 1000

topology:
  tiers: [250ms, 1s, 4s]
  delivery_limit: -1

faults:
  - kind: postgres.stop
    from: 4s
    for: 4s

drain:
  timeout: 45s

expect:
  busy_machine: true  # the service limits the capacity, not the machine
  queued: any
