# RabbitMQ, PostgreSQL and Prometheus for spillway, plus other brokers, each in its own profile. The binary embeds this file;
# docker-compose.yml in the checkout adds Grafana to it. Everything listens on loopback only. SPILLWAY_PASSWORD is random when
# spillway starts the stack. It requires Compose 2.23.1 or later, for `content`.
services:
  rabbitmq:
    image: rabbitmq:4.3-management
    hostname: rabbitmq # the node's name, and so its data directory, must survive a new container
    environment:
      RABBITMQ_DEFAULT_USER: spillway
      RABBITMQ_DEFAULT_PASS: ${SPILLWAY_PASSWORD:-spillway}
    ulimits:
      # Docker 29 allows 1,024 files. The largest profile needs about 4,000, for its connections and queues.
      nofile: { soft: 16384, hard: 16384 }
    volumes:
      - ./advanced.config:/etc/rabbitmq/advanced.config:ro
    ports:
      - "127.0.0.1:${SPILLWAY_AMQP_PORT:-5672}:5672"
      - "127.0.0.1:${SPILLWAY_MANAGEMENT_PORT:-15672}:15672"
      - "127.0.0.1:${SPILLWAY_RABBITMQ_METRICS_PORT:-15692}:15692"
    healthcheck:
      # The check runs as root. If it ran before the server has created its cookie, it would create an unreadable one, and the server would exit.
      test: ["CMD-SHELL", "test -s /var/lib/rabbitmq/.erlang.cookie && rabbitmq-diagnostics -q check_running"]
      start_period: 2m
      interval: 2s
      timeout: 10s
      retries: 30
  jetstream:
    # Only the Alpine image has a program for the health check.
    image: nats:2.15-alpine
    profiles: [jetstream]
    environment:
      QUOTED_PASSWORD: '"${SPILLWAY_PASSWORD:-spillway}"' # NATS reads digits without quotation marks as a number
      GOMEMLIMIT: 256MiB
    volumes:
      - ./nats.conf:/etc/nats/nats-server.conf:ro
      - /data
    ports:
      - "127.0.0.1:${SPILLWAY_JETSTREAM_PORT:-4222}:4222"
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:8222/healthz"]
      start_period: 2m
      interval: 1s
      timeout: 5s
      retries: 60
  kafka:
    image: apache/kafka:4.4.0
    profiles: [kafka]
    environment:
      # The port is the same inside, because the server advertises it to clients and to itself.
      KAFKA_LISTENERS: CLIENTS://:${SPILLWAY_KAFKA_PORT:-9092},CONTROLLER://127.0.0.1:9093
      KAFKA_ADVERTISED_LISTENERS: CLIENTS://127.0.0.1:${SPILLWAY_KAFKA_PORT:-9092}
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@127.0.0.1:9093
      KAFKA_LISTENER_NAME_CLIENTS_PLAIN_SASL_JAAS_CONFIG: &kafka-login >-
        org.apache.kafka.common.security.plain.PlainLoginModule required username="spillway"
        password="${SPILLWAY_PASSWORD:-spillway}" user_spillway="${SPILLWAY_PASSWORD:-spillway}";
      KAFKA_LISTENER_NAME_CONTROLLER_PLAIN_SASL_JAAS_CONFIG: *kafka-login
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_HEAP_OPTS: -Xmx512m
    volumes:
      - ./kafka.properties:/mnt/shared/config/server.properties:ro
    ports:
      - "127.0.0.1:${SPILLWAY_KAFKA_PORT:-9092}:${SPILLWAY_KAFKA_PORT:-9092}"
    healthcheck:
      test: ["CMD", "bash", "-c", "</dev/tcp/127.0.0.1/${SPILLWAY_KAFKA_PORT:-9092}"]
      start_period: 2m
      interval: 1s
      timeout: 5s
      retries: 60
  sqs:
    image: softwaremill/elasticmq:1.7.1
    profiles: [sqs]
    environment:
      SQS_HOST: 0.0.0.0
      SQS_PORT: ${SPILLWAY_SQS_PORT:-9324} # the same inside, as Kafka's
      SQS_NAME: spillway
    volumes:
      - ./elasticmq.conf:/opt/elasticmq.conf:ro
    ports:
      - "127.0.0.1:${SPILLWAY_SQS_PORT:-9324}:${SPILLWAY_SQS_PORT:-9324}"
    healthcheck:
      test: ["CMD", "bash", "-c", "</dev/tcp/127.0.0.1/${SPILLWAY_SQS_PORT:-9324}"]
      start_period: 2m
      interval: 1s
      timeout: 5s
      retries: 60
  postgres:
    image: postgres:18
    command: ["postgres", "-c", "max_connections=400", "-c", "wal_level=logical", "-c", "max_wal_senders=64", "-c", "max_replication_slots=64", "-c", "max_slot_wal_keep_size=8GB", "-c", "shared_preload_libraries=pg_stat_statements", "-c", "pg_stat_statements.max=20000"]
    environment:
      POSTGRES_USER: spillway
      POSTGRES_PASSWORD: ${SPILLWAY_PASSWORD:-spillway}
      POSTGRES_DB: postgres
    stop_signal: SIGINT # the fast shutdown
    ports:
      - "127.0.0.1:${SPILLWAY_POSTGRES_PORT:-5432}:5432"
    healthcheck:
      test: ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", "spillway", "-d", "postgres"]
      start_period: 2m
      interval: 1s
      timeout: 5s
      retries: 60
  prometheus:
    image: prom/prometheus:v3.17.1
    # A run serves its metrics on the host's loopback, which only the host's network reaches.
    network_mode: host
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --web.listen-address=127.0.0.1:${SPILLWAY_PROMETHEUS_PORT:-9090}
      - --web.enable-remote-write-receiver # for the runs of a stack, and spillway push
      - --enable-feature=created-timestamp-zero-ingestion # rates include the time before a run's first scrape
      - --scrape.discovery-reload-interval=1s
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./alerts.yml:/etc/prometheus/alerts.yml:ro
    configs:
      - { source: servers, target: /servers/rabbitmq.json }
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:${SPILLWAY_PROMETHEUS_PORT:-9090}/-/ready"]
      start_period: 2m
      interval: 1s
      timeout: 5s
      retries: 60
configs:
  servers:
    content: '[{"targets": ["127.0.0.1:${SPILLWAY_RABBITMQ_METRICS_PORT:-15692}"], "labels": {"service": "rabbitmq"}}]'
