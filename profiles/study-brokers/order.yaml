# Are the events of one order processed in sequence? (make lab STUDY=brokers)
name: study-order
description: >-
  Each order has ten events, 20 ms apart. Four workers each handle one event at a time. Service
  times are exponentially distributed with a mean of 12 ms, so an event on one worker can overtake
  an earlier event on another. No attempt fails.

load: {rate: 150, duration: 3s, aggregates: {versions: 10, open: 3}}   # three orders are interleaved
workers: {count: 4, prefetch: 10, concurrency: 1, service: {distribution: exponential, mean: 12ms}}
topology: {tiers: [1s], jitter: false}   # for runs that set workers.fail.transient
expect: {busy_machine: true}   # an overloaded host is only a warning
