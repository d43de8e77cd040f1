# A worker that polls, finishes all, and only then polls again. Run it again with --set workers.poll.size=0.
name: poll-rounds
description: >-
  One worker polls up to 10 messages for its 10 handlers. A tenth of the messages take 1 s, and the
  others 100 ms. Two rounds in three wait for a slow one, so the worker handles about 15 msg/s, falls
  behind, and the run fails. With --set workers.poll.size=0, the same handlers could take 52 msg/s.

load:
  rate: 25
  duration: 20s
  classes:
    - {name: quick, share: 0.9, service: {mean: 100ms}}
    - {name: slow, share: 0.1, service: {mean: 1s}}

workers:
  count: 1
  concurrency: 10
  poll: {size: 10}

drain:
  timeout: 60s

thresholds:
  - p99<3s
