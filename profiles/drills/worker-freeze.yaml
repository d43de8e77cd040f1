name: worker-freeze
description: >-
  One of two worker processes is frozen under load while it holds prefetched messages. Its
  connection stays open until the broker misses its heartbeats. The drill passes if the trapped
  messages still take effect, once each. Their age shows how long they were trapped.

load: {rate: 600, warmup: 1s, duration: 12s, skus: 20000}   # the frozen process keeps its row locks; with few SKUs they would block the other process
workers: {count: 2, processes: 2, prefetch: 50, concurrency: 8, ack_batch: 16, heartbeat: 2s}
topology: {delivery_limit: -1}
faults:
  - {kind: workers.freeze, from: 1s, for: 8s}
thresholds:
  - faults.0.evidence.silent_seconds>=7
  - faults.0.evidence.redelivered>=10
  - oldest_age_seconds.unsettled.max>=2s
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
