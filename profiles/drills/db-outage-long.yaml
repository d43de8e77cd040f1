name: db-outage-long
description: >-
  PostgreSQL is down for longer than the entire retry budget, without a circuit breaker or jitter.
  Each affected message fails, passes through every retry tier and is parked; none spins in a hot
  loop. After the load, the parked messages are redriven at a limited rate. The drill passes if all
  of them are then applied. With --keep they stay parked, for a manual redrive.

load: {rate: 200, warmup: 1s, duration: 20s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
retry: {attempts: 4, unknown_attempts: 4}
topology: {tiers: [5s, 30s, 5m], time_scale: 0.01, jitter: false}   # scaled to 50 ms, 300 ms and 3 s
faults:
  - {kind: postgres.stop, from: 2s, for: 14s}
redrive: {rate: 500}
thresholds:   # retries last 3.4 s, so the 2,100 messages of the outage's first 10.6 s are parked; 1700 allows 2 s for a slow machine
  - redrive.parked>=1700
  - messages.parked==0
  - retry_storm.amplification<=5
  - messages.retries_per_message.3>=1700
expect: {busy_machine: true}   # an overloaded host is only a warning
