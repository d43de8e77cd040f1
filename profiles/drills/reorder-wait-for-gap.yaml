name: reorder-wait-for-gap
description: >-
  Each order has ten events, and 10% of attempts fail, so retries reorder them; order.policy is
  wait-for-gap. The workers' connections are also closed during the load. The drill passes if the
  later event waits for the earlier one: every event is applied, and no order regresses or skips a
  version. The inbox uses batches, which can contain several versions of one order.

load: {rate: 250, warmup: 1s, duration: 8s, aggregates: {versions: 10, open: 20}}
workers: {count: 4, prefetch: 50, concurrency: 50, ack_batch: 16, fail: {transient: 0.1}}
inbox: {strategy: batch}
order: {policy: wait-for-gap}
retry: {attempts: 50, unknown_attempts: 50}
topology: {tiers: [100ms, 300ms], delivery_limit: -1}
faults:
  - {kind: broker.close-connections, side: workers, times: 3, from: 1s, for: 6s}
thresholds:
  - messages.order_violations==0
  - messages.ignored==0
  - order.waiters>=20
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
