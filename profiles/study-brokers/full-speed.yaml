# What is the maximum publish rate of one publisher? (make lab STUDY=brokers)
name: study-full-speed
description: >-
  One publisher sends as fast as the broker confirms, while the workers consume. Any backlog that
  remains 1 s after the load ends stays in the queue.

load: {mode: closed, warmup: 1s, duration: 2s}
workers: {count: 2, prefetch: 256, concurrency: 64, ack_batch: 64}
inbox: {strategy: batch}
drain: {timeout: 1s}
expect: {busy_machine: true, queued: any}   # busy_machine: an overloaded host is only a warning
