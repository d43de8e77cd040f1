# Which batch size and prefetch carry the load? Set the times of your bulk call, and run
# `spillway sweep tune-batch`.
name: tune-batch
description: >-
  Compares batch sizes and prefetch values for two workers that each make one bulk call at a time. A
  call takes 200 ms, plus 1 ms for each message, so 300 msg/s need batches of at least 36. A batch
  cannot be larger than the prefetch.

load:
  rate: 300
  warmup: 2s
  duration: 6s

workers:
  count: 2
  concurrency: 1
  batch: {size: 50, per_message: 1ms}
  service: {mean: 200ms}

sweep:
  vary:
    - {key: workers.batch.size, values: [20, 50, 200]}
    - {key: workers.prefetch, values: [20, 50, 200]}
  repeat: 2
