name: celery-two-queues
description: Receipts of 10 ms and reports of 1 s have a queue each, with one Celery process and two.
seed: 3
load:
  rate: 30
  duration: 50s
  classes: [{name: receipt, share: 95}, {name: report, share: 5}]
message:
  exchange: ""
  routing_key: "{{class}}"
  body: message.json
  properties: {content_type: application/json, content_encoding: utf-8}
  headers: {task: "documents.{{class}}"}
  id: header:id
service:
  dir: "{{profile_dir}}"
  command: [celery, --app, documents, worker, --queues, receipt, --concurrency, "1", --hostname, "worker{{instance}}@%h"]
  also:
    reports: [celery, --app, documents, worker, --queues, report, --concurrency, "2", --hostname, "worker{{instance}}@%h"]
  env: {CELERY_BROKER_URL: "{{amqp}}", DATABASE_URL: "{{postgres}}"}
  queue: receipt
  writes: {effects: [processed_messages]}
setup:
  sql: [schema.sql]
