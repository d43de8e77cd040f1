# Which inbox strategy is best? Run `spillway sweep tune-inbox`, ideally against a database like
# your own (--postgres).
name: tune-inbox
description: >-
  Compares three inbox strategies with handlers that only insert the message id and update one row.
  The strategies are a transaction of several statements, a single statement, and batches of several
  messages per COMMIT. Each runs against a local database and with 2 ms of added latency, where
  every round trip counts. The rate is fixed, so a slow strategy raises the latency, and one
  that cannot keep up applies fewer messages per second.

load:
  rate: 1000
  warmup: 1s
  duration: 5s

workers:
  count: 2
  prefetch: 128
  concurrency: 32

drain:
  timeout: 20s

sweep:
  vary:
    - {key: inbox.strategy, values: [transaction, statement, batch]}
    - {key: network.database_delay, values: [0s, 2ms]}
  repeat: 2
