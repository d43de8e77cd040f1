# Password resets and a newsletter in one work queue. docs/guides/tune.md plans their workers.
name: mail

load:
  rate: 5
  duration: 25s
  classes:
    - {name: reset, service: {mean: 20ms}}
    - {name: newsletter, share: 0, backlog: 4000, service: {mean: 50ms}}

workers:
  count: 4
  concurrency: 4
  prefetch: 50

topology:
  tiers: [5s, 30s, 5m]
