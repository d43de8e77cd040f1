name: poison
description: >-
  Poison messages of every kind are mixed into valid traffic: malformed JSON, a missing field, an
  unknown schema version, an empty message id, and a count that the database rejects. The drill
  passes if each is parked on its first attempt, none is retried, and the valid messages are
  applied.

load:
  rate: 600
  warmup: 1s
  duration: 8s
  bad:
    - {kind: bad-json, share: 0.02}
    - {kind: missing-field, share: 0.02}
    - {kind: unknown-schema, share: 0.01}
    - {kind: empty-id, share: 0.01}
    - {kind: out-of-range, share: 0.02}
workers: {count: 2, prefetch: 50, concurrency: 8, ack_batch: 16}
thresholds:
  - messages.parked>=100
  - messages.retries_scheduled==0
expect: {busy_machine: true}   # an overloaded host is only a warning
