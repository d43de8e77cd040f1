# The offered load exceeds the database's capacity, because every order updates the same row. Try:
#   --set workers.scale.most=8            more workers, as an autoscaler would add
#   --set workers.adaptive.enabled=true   fewer concurrent handlers while they are slow
#   --set topology.max_length=100         a bounded queue that rejects publishes when full
name: full-database
description: >-
  A contended row limits the database to about 40 orders/s, and 70 orders/s are offered for 20 s.
  Every order updates the same SKU, whose row one transaction locks at a time, and the database
  latency is 20 ms, so the limit is the same on any machine. The profile shows the value of
  backpressure: more workers only wait longer for the same row, an adaptive limit admits only as
  many handlers as make progress, and a bounded queue pushes back on the producer.

load:
  rate: 70
  duration: 20s
  confirm_window: 50  # a nacked message is republished and holds its slot until it is confirmed
  shed_after: 2s
  sku_draw:
    hot_share: 1

workers:
  count: 2
  prefetch: 16
  concurrency: 8
  ack_batch: 4
  scale:
    depth: 50
  adaptive:
    target: 200ms

topology:
  time_scale: 0.1

faults:
  - kind: network.delay
    target: database
    delay: 20ms
    from: 0s
    for: 20s

drain:
  timeout: 60s

thresholds:
  - rates.applied_per_second<70
  - oldest_age_seconds.unsettled.max>2s

expect:
  busy_machine: true  # the comparison is about waiting time, not CPU time
  parked: 0
  shed: any
  confirmed_shortage: any
