name: consumer-timeout
description: >-
  PostgreSQL is frozen for longer than the consumer timeout, so handlers hang and the broker cancels
  the workers' consumers. The drill passes if the workers notice and resubscribe, their unacked
  messages are redelivered and take effect once, and no abandoned consumer keeps receiving messages.

load: {rate: 200, warmup: 1s, duration: 30s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16, handler_timeout: 60s}
topology: {consumer_timeout: 5s, delivery_limit: -1}
faults:
  - {kind: postgres.freeze, from: 2s, for: 20s}
thresholds:
  - signals.consumer_cancels>=1
  - messages.redelivered>=1
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
