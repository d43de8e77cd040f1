name: celery-one-queue
description: Receipts of 10 ms and reports of 1 s share a queue, and three Celery processes.
seed: 3
load:
  rate: 30
  duration: 50s
  classes: [{name: receipt, share: 95}, {name: report, share: 5}]
message:
  exchange: ""
  routing_key: celery
  body: message.json
  properties: {content_type: application/json, content_encoding: utf-8}
  headers: {task: "documents.{{class}}"}
  id: header:id
service:
  dir: "{{profile_dir}}"
  command: [celery, --app, documents, worker, --concurrency, "3", --hostname, "worker{{instance}}@%h"]
  env: {CELERY_BROKER_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}"}
  queue: celery
  writes: {effects: [processed_messages]}
setup:
  sql: [schema.sql]
