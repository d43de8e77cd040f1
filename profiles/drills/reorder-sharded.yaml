name: reorder-sharded
description: >-
  Each order has ten events, and orders are sharded over four queues with one active consumer each;
  two more workers stand by. 5% of attempts fail, and the workers' connections are closed, so queues
  fail over with unacked deliveries. The drill passes if failed events are retried in place: every
  event is applied, and none is overtaken.

load: {rate: 200, warmup: 1s, duration: 8s, aggregates: {versions: 10, open: 20}}
workers: {count: 6, prefetch: 50, concurrency: 1, ack_batch: 16, fail: {transient: 0.05}}
order: {policy: sharded, shards: 4}
retry: {attempts: 50, unknown_attempts: 50}
topology: {strategy: sleep, tiers: [20ms, 50ms], delivery_limit: -1}
faults:
  - {kind: broker.close-connections, side: workers, times: 3, from: 1s, for: 6s}
thresholds:
  - messages.order_violations==0
  - messages.ignored==0
  - order.blocks>=20
  - messages.redelivered>=1
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
