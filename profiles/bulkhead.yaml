# One class's API hangs, and the other class has a queue of its own.
name: bulkhead
description: >-
  The API behind the webhooks hangs for 8 s. Orders have their own queue and workers, so they do not
  notice. With --set 'topology.queues=[]', both classes share one queue and the same 16 handlers. The
  hanging calls then hold them all, orders wait for seconds, and the run fails.

load:
  rate: 100
  duration: 20s
  classes:
    - {name: order, share: 4}
    - {name: webhook, share: 1}

workers:
  count: 2
  concurrency: 8
  handler_timeout: 2s
  service: {mean: 20ms}

topology:
  queues:
    - {name: orders, classes: [order], workers: {count: 1}}
    - {name: webhooks, classes: [webhook], workers: {count: 1}}
  tiers: [1s, 2s]

faults:
  - {kind: workers.slow, class: webhook, from: 3s, for: 8s, delay: 30s}

thresholds:
  - classes.order.latency_seconds.sojourn.p99<1s
