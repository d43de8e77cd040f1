# A temporary load above the workers' capacity.
name: overload
description: >-
  Twice the workers' rate limit is offered for 15 s, and then the load stops. The queue grows by the
  difference, the age of its oldest message rises linearly, and confirm latency is unaffected. The
  profile also shows how long the backlog takes to drain. Every message is applied in the end.

load:
  rate: 2000
  warmup: 2s
  duration: 15s

workers:
  count: 2
  prefetch: 50
  concurrency: 8
  rate_limit: 1000  # handler starts per second: a known capacity on any machine

drain:
  timeout: 60s      # the backlog of about 17,000 messages drains in 17 s

thresholds:
  - oldest_age_seconds.work.max>5s
  - messages.retries_scheduled==0

expect:
  parked: 0
