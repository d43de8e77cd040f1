# One instance handles a little more than half of this load. Run it from the root of the repository.
name: overloaded
broker: kafka
load: {rate: 30, duration: 8s}
message: {body: message.json}
service:
  command: [bin/overloaded]
  queue: orders
  writes: {effects: [done]}
  env:
    WORK: 55ms
    BROKER: kafka
    DATABASE: "{{postgres}}"
    ADDRESS: "{{bootstrap_servers}}"
    LOGIN: "{{broker_user}}"
    PASSWORD: "{{broker_password}}"
    QUEUE: "{{queue}}"
    GROUP: "{{group}}"
setup: {sql: [schema.sql]}
expect: {busy_machine: true}
