# A mistake: this run fails on purpose. Mend it with --set topology.strategy=ttl-tiers.
name: message-ttl
description: >-
  Per-message TTL, a mistake: retries of 200 ms and of 3 s share one queue, each with its own
  expiration, and 20% of the attempts fail. RabbitMQ expires messages only at the head of a queue, so
  the short retries wait behind the long ones. With one queue per delay, each returns on time.

load: {rate: 100, duration: 6s}
workers: {fail: {transient: 0.2}}
topology: {strategy: message-ttl, tiers: [200ms, 3s], jitter: false}
thresholds:
  - latency_seconds.delay_error.p90<1s   # how much later than its delay a retry is delivered
expect: {busy_machine: true, parked: 0}   # the delays are far longer than a busy machine's pauses
