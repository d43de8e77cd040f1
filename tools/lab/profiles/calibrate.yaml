name: calibrate
description: >-
  Handlers fail for longer than the only tier delays, so two generations of retries return at once. Without warm-up and jitter, an observer
  needs to know only the length of the load and that delay.
load: {rate: 500, duration: 16s, publishers: 1, size: 512, confirm_window: 200}
workers: {count: 1, prefetch: 512, concurrency: 256, breaker: {enabled: false}}
inbox: {strategy: batch}
topology: {tiers: [5s], jitter: false}
faults:
  - {kind: workers.fail, from: 1s, for: 7s, fail: {transient: 1}}
drain: {timeout: 2m}
