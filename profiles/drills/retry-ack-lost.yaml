name: retry-ack-lost
description: >-
  20% of attempts fail, and worker processes are killed (SIGKILL) between the confirm of a retry
  copy and the ack of its original, 50 times under load. That leaves two copies of the message. The
  drill passes if each message takes effect once and the inbox absorbs the duplicates.

load: {rate: 600, warmup: 1s, duration: 18s}
workers: {count: 2, processes: 2, prefetch: 50, concurrency: 8, ack_batch: 16, fail: {transient: 0.2}}
retry: {attempts: 50, unknown_attempts: 50}   # unknown_attempts is the limit for unclassified errors
topology: {tiers: [100ms, 300ms], delivery_limit: -1}
faults:
  - {kind: workers.kill, point: after-retry, times: 50, from: 500ms, for: 17s}
thresholds:
  - faults.0.evidence.rounds>=50   # number of kills performed
  - messages.duplicate_deliveries>=50
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
