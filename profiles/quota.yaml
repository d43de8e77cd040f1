# A retry storm that feeds itself. Run it again with --set workers.rate_limit=50.
name: quota
description: >-
  A backlog of 1,000 messages meets an API that answers 429 above 50 calls a second. The refused
  messages return together and are refused again, until most are parked, and the run fails. With
  --set workers.rate_limit=50, they wait in the queue instead, and all are done after 20 s.

load:
  backlog: 1000
  duration: 30s

workers:
  service: {mean: 20ms, quota: 50}

retry:
  attempts: 3

topology:
  tiers: [1s]

thresholds:
  - messages.parked==0
