# 20,000 simultaneous failures: how are their retries spread? (make lab STUDY=retries, docs/design/evidence.md)
name: study-simultaneous
description: >-
  20,000 messages arrive within 4 s and all fail on their first attempt, as when a database goes
  down under a full queue. Their retry tier returns them 30 s later, either all at once or spread
  over sub-tiers of 24, 30 and 36 s.

load:
  rate: 5000
  duration: 20s
  shape:              # 4 s of load, then 16 s without load, in which the queued messages fail
    - {kind: flat, level: 1, share: 1}
    - {kind: flat, level: 0, share: 4}
  confirm_window: 1000

workers:
  count: 2
  prefetch: 1000
  concurrency: 500
  ack_batch: 100

inbox:
  strategy: batch

retry:
  attempts: 10

topology:
  tiers: [30s]

faults:
  - kind: workers.fail
    from: 0s
    for: 20s          # ends after the last message has failed and before the first retry
    fail: {transient: 1}

drain:
  timeout: 60s

expect:
  busy_machine: true  # an overloaded host is only a warning
  parked: 0
