name: defective
seed: 7
load: {rate: 120, duration: 1s}
message: {exchange: "", routing_key: orders, body: message.json, properties: {content_type: application/json}}
service:
  command: [defective]
  env: {AMQP_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}"}
  queue: orders
  done:
    sql: select id, at from handled where at >= $1
    effects: select id, count(*) from effects group by id
setup: {definitions: definitions.json, sql: [schema.sql]}
