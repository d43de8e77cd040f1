name: spring
description: A Spring Boot listener that retries in the process and republishes what it gives up to an error queue.
load: {rate: 50, duration: 10s}
message:
  exchange: orders
  routing_key: order.created
  body: message.json
  properties: {content_type: application/json}
service:
  command: [java, -jar, examples/spring/target/inventory.jar]
  env: {SPRING_RABBITMQ_ADDRESSES: "{{amqp}}", SPRING_DATASOURCE_URL: "{{jdbc}}"}
  queue: inventory.orders
  done:
    sql: select message_id, processed_at from processed_messages where processed_at >= $1
    effects: select message_id, count(*) from reservations group by message_id
setup:
  sql: [schema.sql]
