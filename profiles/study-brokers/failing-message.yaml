# What happens to a message that fails five times? (make lab STUDY=brokers)
name: study-failing-message
description: >-
  For 10% of the messages, the handler ends without a result on every delivery, so the message is
  requeued and redelivered. It must be parked after the fifth delivery. All other messages are
  applied.

load: {rate: 300, duration: 2s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16, fail: {dies: 0.1}}
topology: {delivery_limit: 4}   # four redeliveries, so five deliveries
expect: {busy_machine: true}   # an overloaded host is only a warning
