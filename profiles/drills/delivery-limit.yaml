name: delivery-limit
description: >-
  2% of the messages crash their handler on every delivery, so they are never settled and return to
  the queue. Only the broker's delivery limit ends that loop. The drill passes if those messages are
  parked after a bounded number of deliveries, no retries are spent on them, and the other messages
  are applied.

load: {rate: 300, warmup: 1s, duration: 10s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16, fail: {dies: 0.02}}
topology: {delivery_limit: 5}
thresholds:
  - messages.parked>=30
  - messages.redelivered>=150       # five redeliveries each
  - messages.redelivered<=700
  - messages.retries_scheduled==0
expect: {busy_machine: true}   # an overloaded host is only a warning
