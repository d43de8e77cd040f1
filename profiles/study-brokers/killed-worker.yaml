# What happens to the messages of a killed worker? (make lab STUDY=brokers)
name: study-killed-worker
description: >-
  One of two worker processes is killed (SIGKILL) under load, just before a COMMIT, while it is
  handling about 20 messages that take 200 ms each. The maximum latency shows how long the broker
  takes to redeliver them to another worker.

load: {rate: 200, warmup: 500ms, duration: 2s}
workers: {count: 2, processes: 2, prefetch: 50, concurrency: 40, ack_batch: 16, service: {mean: 200ms}, heartbeat: 2s, handler_timeout: 6s}   # 2 s is the minimum heartbeat
topology: {delivery_limit: -1}
faults:
  - {kind: workers.kill, point: before-commit, from: 500ms, for: 500ms}
expect: {busy_machine: true}   # an overloaded host is only a warning
