name: paced
description: The settings of closed on a schedule, to compare CPU time per message with a peer at the same rate.
load: {rate: 1000, duration: 10s, warmup: 5s, publishers: 1, size: 512, confirm_window: 200}
workers: {count: 1, prefetch: 200, concurrency: 1, ack_batch: 100, ack_interval: 100ms}
inbox: {strategy: none}
expect: {busy_machine: true}
