name: reorder-ignore-stale
description: >-
  Each order has ten events, and 10% of attempts fail, so retries reorder them; order.policy is
  ignore-stale. The workers' connections are also closed during the load. The drill passes if no
  order regresses to an older version: stale events are ignored and accounted for.

load: {rate: 400, warmup: 1s, duration: 8s, aggregates: {versions: 10, open: 20}}
workers: {count: 4, prefetch: 50, concurrency: 8, ack_batch: 16, fail: {transient: 0.1}}
order: {policy: ignore-stale}
retry: {attempts: 50, unknown_attempts: 50}
topology: {tiers: [100ms, 300ms], delivery_limit: -1}
faults:
  - {kind: broker.close-connections, side: workers, times: 3, from: 1s, for: 6s}
thresholds:
  - messages.order_violations==0
  - messages.ignored>=20
  - messages.retries_scheduled>=100
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
