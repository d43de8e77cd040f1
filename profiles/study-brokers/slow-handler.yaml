# What happens when a handler outlasts SQS's visibility timeout? (make lab STUDY=brokers)
name: study-slow-handler
description: >-
  Each handler takes 7 s and never extends the visibility timeout, which is three times workers.heartbeat: 30 s by default.

broker: sqs
load: {rate: 100, duration: 1s}
workers: {count: 2, prefetch: 200, concurrency: 200, service: {mean: 7s}, handler_timeout: 20s}
sqs: {fixed_visibility: true}
expect: {busy_machine: true}   # an overloaded host is only a warning
