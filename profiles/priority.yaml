# Urgent messages behind a backlog. Run it again with --prefetch 200.
name: priority
description: >-
  Five password resets a second arrive behind a newsletter of 2,000 mails. With their priority and a
  small prefetch, they overtake it. With --prefetch 200, they wait for about 2.5 s behind the mails
  that each worker has already received, and the run fails.

load:
  rate: 5
  duration: 25s
  classes:
    - {name: reset, priority: 9, service: {mean: 20ms}}
    - {name: newsletter, share: 0, backlog: 2000, priority: 1, service: {mean: 50ms}}

workers:
  count: 2
  prefetch: 4
  concurrency: 4

thresholds:
  - classes.reset.latency_seconds.sojourn.p99<1s
