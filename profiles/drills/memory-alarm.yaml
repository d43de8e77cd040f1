name: memory-alarm
description: >-
  RabbitMQ raises its memory alarm under load and blocks publishing connections. The drill passes if
  the producer is blocked only during the alarm, then sends the overdue messages, and nothing is
  lost. The result reports the age of the oldest message and the time spent blocked.

load: {rate: 600, warmup: 1s, duration: 12s, shed_after: 60s}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
faults:
  - {kind: broker.memory-alarm, from: 3s, for: 4s}
thresholds:
  - faults.0.evidence.blocked_seconds>=3
  - oldest_age_seconds.unsettled.max>=3s
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
