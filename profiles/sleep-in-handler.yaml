# A mistake: this run fails on purpose. Mend it with --set topology.strategy=ttl-tiers.
name: sleep-in-handler
description: >-
  Sleeping in the handler, a mistake: 15% of the attempts fail, and the handler sleeps for 1 s before
  it returns the message. Soon all eight handlers are asleep, and messages that would succeed wait
  for seconds behind them. If the broker holds the retries instead, only failed messages wait.

load: {rate: 100, duration: 6s}
workers: {count: 2, concurrency: 4, fail: {transient: 0.15}}   # 8 handlers, and 18 s of sleep a second
topology: {strategy: sleep, tiers: [1s], jitter: false}
drain: {timeout: 2m}   # enough for one handler per worker
thresholds:
  - latency_seconds.sojourn.p50<1s   # the median message never fails
expect: {busy_machine: true, parked: 0}   # the sleeps take far longer than a busy machine's pauses
