# Messages that fail on every attempt.
name: poison
description: >-
  Four kinds of poison messages are mixed into valid traffic: malformed JSON, a missing field, an
  unknown schema version, and an empty message id. Each is parked with its reason on the first
  attempt, none is retried, and the valid messages around them are unaffected.

load:
  rate: 800
  warmup: 2s
  duration: 20s
  bad:            # their number depends on the seed, so expect.parked is not set
    - kind: bad-json
      share: 0.02
    - kind: missing-field
      share: 0.02
    - kind: unknown-schema
      share: 0.01
    - kind: empty-id
      share: 0.01

workers:
  count: 2
  prefetch: 50
  concurrency: 8

thresholds:
  - messages.parked>0
  - messages.retries_scheduled==0
