name: relay-kill
description: >-
  Orders are published through the transactional outbox, and relays crash at 5% of their steps:
  after a claim, a publish, a confirm or a mark. The drill passes if rows that were confirmed but
  not marked are republished with the same ids, each message takes effect once, and no row is
  skipped.

load: {rate: 600, warmup: 1s, duration: 12s}
publish: {mode: outbox, kill_share: 0.05, outbox: {writers: 8, relays: 2, batch: 32}}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
thresholds:
  - publish.relay.kills>=20
  - publish.relay.duplicates>=20
  - publish.relay.skipped==0
  - messages.duplicate_deliveries>=20
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
