# What does a database outage cost? (make lab STUDY=brokers)
name: study-stopped-database
description: >-
  PostgreSQL is stopped for 3 s under load. Every attempt fails during the outage, and the message
  waits in a retry tier: first for 1 s, then for 3 s.

load: {rate: 300, duration: 5s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
retry: {attempts: 40, unknown_attempts: 40}
topology: {tiers: [1s, 3s], jitter: false}
faults:
  - {kind: postgres.stop, from: 500ms, for: 3s}
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
