# What copies cost the broker: vary the number of subscribers with `spillway sweep fan-out`.
name: fan-out
description: >-
  Every message is copied to ten further queues, each with a subscriber that must receive it. The
  broker's CPU time per message and the confirm latency grow with their number, since a confirm
  waits for every queue.

load:
  rate: 20   # 100 subscribers then get 2,000 deliveries/s
  arrivals: constant   # bursts would blur the cost of a copy
  warmup: 2s
  duration: 15s

topology:
  subscribers: 10

thresholds:
  - subscribers.latency_seconds.p99<2s

sweep:
  vary:
    - {key: topology.subscribers, values: [1, 10, 100]}
  repeat: 1

expect:
  parked: 0
