# Password resets and a newsletter in one work queue.
load:
  rate: 5/s
  duration: 25s
  classes:
    - {name: reset, service: {mean: 20ms}}
    - {name: newsletter, share: 0, backlog: 4k, service: {mean: 50ms}}
workers:
  count: 4
  concurrency: 4  # handlers in each worker
  prefetch: 50
thresholds: [reset.p99<2s, parked=0]
plan:
  set: [load.classes.newsletter.backlog=500k]
  slo: [reset.age<2s, newsletter.drain<1h]
