# A failure that outlasts its cause. Compare it with metastable-cured.yaml, which adds a retry budget.
name: metastable
description: >-
  A retry storm keeps a service overloaded after the fault that caused it has ended. Every handler
  calls a service with a capacity of 50 calls/s, 30 msg/s are offered, and for 8 s every call fails.
  Each message is retried until it succeeds, so calls queue up. Handlers time out after 2 s, but the
  service still processes their abandoned calls. After the fault, retries alone exceed its capacity,
  and throughput stays at 0 for as long as load is offered: the outcome is metastable. Nothing is lost;
  the unprocessed messages are still queued at the end.

load:
  rate: 30
  warmup: 2s
  duration: 48s       # 32 s follow the 8 s fault; the outcome metastable needs 24 s, even if the fault ends late

workers:
  count: 2
  prefetch: 75
  concurrency: 75     # 150 handlers with a 2 s timeout make 75 calls/s, 1.5 times the service's capacity
  ack_batch: 8
  handler_timeout: 2s  # longer than a machine stall, which alone must not trigger the failure
  service:
    mean: 80ms
    slots: 4          # 4 / 80 ms = 50 calls/s on any machine, because the service only sleeps

inbox:
  strategy: batch     # handlers wait for the service rather than for database connections

retry:
  attempts: 1000
  unknown_attempts: 1000

topology:
  tiers: [500ms]
  delivery_limit: -1

faults:
  - kind: workers.fail
    from: 8s
    for: 8s
    fail: {transient: 1}

drain:
  timeout: 3s         # the backlog would never drain

thresholds:
  - retry_storm.outcome==metastable
  - retry_storm.amplification>2

expect:
  busy_machine: true  # only the outcome matters, not the latencies
  queued: any
  parked: 0
