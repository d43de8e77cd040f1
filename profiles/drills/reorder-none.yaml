name: reorder-none
description: >-
  Each order has ten events, and 10% of attempts fail, so retries reorder them; order.policy is
  none. The workers' connections are also closed during the load. The drill passes if orders regress
  to older versions, which the other reorder drills prevent, and every event is still applied once.

load: {rate: 400, warmup: 1s, duration: 8s, aggregates: {versions: 10, open: 20}}
workers: {count: 4, prefetch: 50, concurrency: 8, ack_batch: 16, fail: {transient: 0.1}}
retry: {attempts: 50, unknown_attempts: 50}
topology: {tiers: [100ms, 300ms], delivery_limit: -1}
faults:
  - {kind: broker.close-connections, side: workers, times: 3, from: 1s, for: 6s}
thresholds:
  - order.went_back>=20
  - messages.retries_scheduled>=100
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
