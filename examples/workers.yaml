# Sixteen handlers of 100 ms take almost 160 msg/s on any machine, and the load keeps them busy.
# The README and the guides search, sweep and gate this profile.
name: workers
load: {rate: 180, warmup: 1s, duration: 3s}
workers:
  count: 2
  concurrency: 8
  prefetch: 64
  service: {mean: 100ms}
expect: {busy_machine: true}
