name: nestjs-capacity
description: >-
  The NestJS example with a warehouse that takes 200 ms for each call. With its prefetch of 10, an
  instance handles almost 50 msg/s on any machine.
load: {rate: 30, duration: 10s}
message:
  routing_key: orders
  body: message.json
  properties: {content_type: application/json}
  id: body:/data/id
service:
  dir: "{{profile_dir}}"
  build: [sh, -c, "npm ci && npm run build"]
  command: [node, dist/main.js]
  env:
    AMQP_URL: "{{amqp}}"
    DATABASE_URL: "{{postgres}}"
    WAREHOUSE_URL: "{{dependency}}"
    ATTEMPTS: "1000" # outlasts an outage of half an hour
  queue: orders
  dependency: {time: 200ms}
setup:
  sql: [schema.sql]
expect: {busy_machine: true}
