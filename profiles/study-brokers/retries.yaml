# Do messages that wait for a retry hold up the others? (make lab STUDY=brokers)
name: study-retries
description: >-
  One attempt in five fails, and is retried after 2 s. Most messages succeed at their first attempt, so the median shows whether they had to
  wait behind the others.

load: {rate: 200, duration: 4s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16, fail: {transient: 0.2}}
retry: {attempts: 2}
topology: {tiers: [2s], jitter: false}
expect: {busy_machine: true, parked: any}   # busy_machine: an overloaded host is only a warning
