name: gate
description: >-
  Workers that are busy all the time, a little more offered than they can take. What a
  handler takes, and what it waits for the database, shows in the goodput, and hardly
  anything else does: the noise between two runs is small on a shared machine too. Use it
  as the reference of a gate.
labels: {}
seed: 0
broker: rabbitmq
adapted: []
load:
  mode: open
  rate: 900
  duration: 6s
  warmup: 1s
  backlog: 0
  arrivals: constant
  shape: []
  catch_up: bounded
  publishers: 1
  confirm_window: 256
  shed_after: 30s
  size: 512
  sizes:
    distribution: fixed
    min: 480
    max: 65536
    median: 1024
    sigma: 0.5
    list: []
  skus: 1000
  sku_draw:
    distribution: uniform
    exponent: 1
    hot_share: 0
  count_min: 1
  count_max: 5
  aggregates:
    versions: 1
    open: 100
    reorder: false
  schemas:
    v2: 0
    v3: 0
    v3_type: same
  bad: []
publish:
  mode: direct
  outbox:
    writers: 12
    gather: 64
    relays: 1
    lanes: 2
    batch: 512
    poll: 100ms
  kill_share: 0
  replay:
    share: 0
    after: 10s
    immediate: 0
request:
  url: ""
  method: POST
  headers: {}
  body: ""
  timeout: 10s
  success: []
  refusal: []
  key: ""
  idempotent: false
  login:
    url: ""
    headers: {}
    body: ""
    token: ""
message:
  exchange: ""
  routing_key: ""
  key: ""
  body: ""
  properties: {}
  headers: {}
  typed_headers: {}
  id: message_id
  request_key: ""
service:
  dir: ""
  build: []
  command: []
  also: {}
  count: 1
  env: {}
  files: {}
  ready: consumers
  queue: ""
  retry: []
  parking: ""
  committed: ""
  pending: ""
  pending_timeout: 0s
  standard_ports: false
  observe: auto
  done:
    sql: ""
    effects: ""
    key: ""
    versions: ""
    event:
      exchange: ""
      routing_key: "#"
      id: correlation_id
    command: []
    per_message:
      event: 0
      command: 0
      http: 0
      mail: 0
  dependency:
    response: ""
    headers: {}
    key: Idempotency-Key
    time: 0s
    busy: 0
    down: 0
    slots: 0
  writes:
    effects: []
    ignore: []
  discards_invalid: false
setup:
  definitions: ""
  sql: []
  command: []
workers:
  count: 2
  processes: 0
  ack: after-commit
  prefetch: 64
  concurrency: 16
  pool_size: 0
  ack_batch: 16
  ack_interval: 5ms
  handler_timeout: 10s
  retry_publish_timeout: 5s
  heartbeat: 10s
  rate_limit: 0
  service:
    distribution: fixed
    mean: 40ms
    min: 0s
    max: 0s
    sigma: 0.5
    slots: 0
  fail:
    transient: 0
    permanent: 0
    refused: 0
    dies: 0
    unknown: 0
  breaker:
    enabled: false
    failure_ratio: 0.5
    window: 5s
    min_samples: 20
    open_for: 1s
    half_open_probes: 3
  adaptive:
    enabled: false
    target: 100ms
    least: 1
  scale:
    most: 0
    depth: 100
    hold: 30s
effect:
  kind: none
  command: []
  url: ""
  key: true
  key_format: quoted
  conflict: busy
  via: handler
  service:
    time: 5ms
    busy: 0
    down: 0
    unclear: 0
inbox:
  strategy: transaction
  batch:
    size: 256
    linger: 1ms
    lanes: 2
  initial_stock: 1000000000
  events:
    relay: auto
    relays: 1
    batch: 512
    kill_share: 0
  retention:
    policy: none
    keep: 168h
    every: 1m
    replay_horizon: 24h
retry:
  attempts: 10
  unknown_attempts: 3
  max_age: 1h
  tokens:
    ratio: 0
    floor: 10
    over: park
order:
  policy: none
  wait: 1m
  waiters: 100
  shards: 2
topology:
  nodes: 1
  isolation: vhost
  declare: policy
  management: full
  prefix: ""
  queue_type: quorum
  subscriber: false
  strategy: ttl-tiers
  return_by: reject
  delayed_retry_type: all
  shards: 1
  dead_letter_strategy: at-least-once
  delivery_limit: 8
  delivery_limit_to: parking
  consumer_timeout: 0s
  max_length: 0
  return_via: queue
  park_via: publish
  parking_retention: 0s
  tiers:
    - 5s
    - 30s
    - 5m
  jitter: true
  time_scale: 1
jetstream:
  max_bytes: 0
  max_ack_pending: 0
  max_deliver: false
kafka:
  group: consumer
  partitions: 0
  replicas: 1
  min_replicas: 1
  retention: 0s
  commit: notes
  membership: auto
sqs:
  redrive_policy: false
  fixed_visibility: false
network:
  broker_delay: 0s
  database_delay: 0s
drain:
  timeout: 1m
redrive:
  rate: 0
  stop_share: 0.5
faults: []
thresholds:
  - "messages.retries_scheduled==0"
expect:
  lost: 0
  duplicate_effects: 0
  missing_effects: 0
  shed: 0
  queued: 0
  parked: 0
  without_effect: any
  confirmed_shortage: 0
  order_violations: any
  busy_machine: false
sweep:
  vary: []
  repeat: 2
