# One instance handles a little more than half of this load. Run it from the root of the repository.
name: overloaded
broker: sqs
load: {rate: 30, duration: 8s}
message: {body: message.json}
service:
  command: [bin/overloaded]
  queue: orders
  writes: {effects: [done]}
  env:
    WORK: 55ms
    BROKER: sqs
    DATABASE: "{{postgres}}"
    ADDRESS: "{{broker}}"
    REGION: "{{region}}"
    LOGIN: "{{access_key_id}}"
    PASSWORD: "{{secret_access_key}}"
    QUEUE: "{{queue}}"
setup: {sql: [schema.sql]}
expect: {busy_machine: true}
