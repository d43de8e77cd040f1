name: offset-rewind
description: >-
  The offsets of Kafka's consumer group are reset to the start of the work topic under load, as an operator does to replay it. Every
  record up to then is delivered again. It passes when the inbox has absorbed all of them, and each message has one effect.

broker: kafka
load: {rate: 200, warmup: 1s, duration: 8s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
kafka: {commit: plain}
faults:
  - {kind: broker.offset-rewind, from: 4s, for: 2s}
thresholds:
  - faults.0.evidence.records_rewound>=200
  - messages.duplicate_deliveries>=200
expect: {busy_machine: true, parked: 0}
