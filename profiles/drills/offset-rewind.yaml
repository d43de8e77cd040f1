name: offset-rewind
description: >-
  The offsets of the Kafka consumer group are reset to the start of the work topic under load, as an
  operator would do for a replay. Every earlier record is redelivered. The drill passes if the inbox
  absorbs all the duplicates and each message takes effect once.

broker: kafka
load: {rate: 200, warmup: 1s, duration: 8s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
kafka: {commit: plain}
faults:
  - {kind: broker.offset-rewind, from: 4s, for: 2s}
thresholds:
  - faults.0.evidence.records_rewound>=200
  - messages.duplicate_deliveries>=200
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
