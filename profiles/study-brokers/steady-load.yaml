# What is the latency without faults? (make lab STUDY=brokers)
name: study-steady-load
description: >-
  The load is 1,200 msg/s, far below the capacity of a small machine. No fault is injected.

load: {rate: 1200, warmup: 1s, duration: 3s}
workers: {count: 2, prefetch: 256, concurrency: 64, ack_batch: 64}
inbox: {strategy: batch}
expect: {busy_machine: true, parked: 0}   # busy_machine: an overloaded host is only a warning
