# One instance handles a little more than half of this load. Run it from the root of the repository.
name: overloaded
broker: rabbitmq
load: {rate: 30, duration: 8s}
message: {exchange: "", routing_key: work, body: message.json}
service:
  command: [bin/overloaded]
  queue: work
  writes: {effects: [done]}
  env:
    WORK: 55ms
    BROKER: rabbitmq
    DATABASE: "{{postgres}}"
    ADDRESS: "{{amqp}}"
setup: {sql: [schema.sql]}
expect: {busy_machine: true}
