# One instance handles a little more than half of this load. Run it from the root of the repository.
name: overloaded
broker: jetstream
load: {rate: 30, duration: 8s}
message: {routing_key: created, body: message.json}
service:
  command: [bin/overloaded]
  queue: orders
  writes: {effects: [done]}
  env:
    WORK: 55ms
    BROKER: jetstream
    DATABASE: "{{postgres}}"
    ADDRESS: "{{broker}}"
    STREAM: "{{stream}}"
    GROUP: "{{consumer}}"
setup: {sql: [schema.sql]}
expect: {busy_machine: true}
