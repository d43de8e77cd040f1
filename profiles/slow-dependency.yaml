# An API that hangs. Run it again with --breaker.
name: slow-dependency
description: >-
  The API that the handlers call hangs for 15 s, so every call times out. The timeouts use up the
  attempts of about 500 messages, which are parked, and the run fails. With --breaker, the handlers
  pause after the first timeouts, the backlog waits in the work queue, and no message is parked.

load:
  rate: 50
  warmup: 2s
  duration: 30s   # the fault ends at 20 s, so that the recovery happens under load

workers:
  count: 4
  prefetch: 40
  concurrency: 40
  handler_timeout: 1s
  service: {p50: 40ms, p99: 300ms, max: 500ms}
  breaker:        # off until --breaker
    window: 1s
    min_samples: 5  # a worker makes only 12 calls in that window

inbox:
  strategy: batch  # with a commit each, 160 handlers would time out at a slow database, too

retry:
  attempts: 3

topology:
  tiers: [500ms, 2s]

faults:
  - {kind: workers.slow, from: 5s, for: 15s, delay: 30s}

expect:
  busy_machine: true  # only the outcome matters, not the latencies
  parked: 0
