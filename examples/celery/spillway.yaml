name: celery
description: A Celery task with late acks, retries with backoff, and a dead-letter queue.
load: {rate: 50, duration: 10s}
message:
  exchange: celery
  routing_key: celery
  body: message.json
  properties: {content_type: application/json, content_encoding: utf-8}
  headers: {task: tasks.reserve}
  id: header:id
service:
  dir: "{{profile_dir}}"
  command: [celery, --app, tasks, worker, --concurrency, "2", --hostname, "worker{{instance}}@%h"]
  env: {CELERY_BROKER_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}", QUEUE_TYPE: classic}
  queue: celery
  writes: {effects: [reservations]}
setup:
  sql: [schema.sql]
