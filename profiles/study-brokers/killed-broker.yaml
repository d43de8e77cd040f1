# What does a broker crash cost? (make lab STUDY=brokers)
name: study-killed-broker
description: >-
  The broker is killed (SIGKILL) under load and restarted after 1 s. Messages that are due during
  the outage are sent after the restart. Every confirmed message must survive. The maximum latency
  shows how long the outage lasted for clients.

load: {rate: 300, duration: 6s, shed_after: 1m}   # spillway delays the kill until the queues are 5 s old: RabbitMQ can lose a newer queue
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16, heartbeat: 2s, handler_timeout: 6s}
topology: {delivery_limit: -1}
faults:
  - {kind: broker.kill, from: 1s, for: 1s}
expect: {busy_machine: true}   # an overloaded host is only a warning
