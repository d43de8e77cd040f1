# The servers that spillway measures against, Prometheus, and Grafana with its dashboards, for machines with a Docker engine:
#
#   docker compose up --detach --wait       # then open http://127.0.0.1:3000, which shows the dashboard "Run overview"
#   export SPILLWAY_USER=$(id -u):$(id -g)  # who owns the results
#   docker compose run --rm spillway run outage
#
# or, with a spillway of your own on this machine, instead of the last two lines:
#
#   spillway run steady --uri amqp://spillway:spillway@127.0.0.1:5672/ \
#     --postgres 'postgres://spillway:spillway@127.0.0.1:5432/postgres?sslmode=disable'
#
# For runs on other brokers, `export COMPOSE_PROFILES=jetstream,kafka,sqs`, or some of them, before `up`, and then, for example:
#
#   docker compose run --rm spillway run steady --broker jetstream
#
# This removes all containers, also those that a plain `down` leaves because `up` does not start them:
#
#   docker compose --profile '*' down --volumes
#
# If a container ends, `docker compose logs` says why. Everything listens on loopback only. Set SPILLWAY_PASSWORD for another
# password, and SPILLWAY_AMQP_PORT and the like (see the included file) if ports are in use. Prometheus, Grafana and
# spillway use the host's network, because a run serves its metrics on the host's loopback; in Docker Desktop, enable host
# networking.
include:
  - internal/stack/compose/compose.yml

services:
  grafana:
    image: grafana/grafana:13.4.1
    network_mode: host
    environment:
      GF_SERVER_HTTP_ADDR: 127.0.0.1
      GF_SERVER_HTTP_PORT: ${SPILLWAY_GRAFANA_PORT:-3000}
      # Anonymous read access on loopback, and no account with a default password.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/run-overview.json
      GF_DASHBOARDS_MIN_REFRESH_INTERVAL: 1s
      SPILLWAY_PROMETHEUS_PORT: ${SPILLWAY_PROMETHEUS_PORT:-9090}
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/var/lib/grafana/dashboards:ro
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:${SPILLWAY_GRAFANA_PORT:-3000}/api/health"]
      start_period: 2m
      interval: 2s
      timeout: 5s
      retries: 30
    depends_on:
      prometheus:
        condition: service_healthy

  # Not started by `up`: it is a command and ends. It runs as SPILLWAY_USER, who must be able to write to the results directory.
  spillway:
    build: .
    image: spillway
    pull_policy: build # otherwise the image of an earlier release would be used after an upgrade
    profiles: [run]
    init: true # so that a second Ctrl-C gives exit code 130
    stop_grace_period: 3m # after a stop it drains and audits, for a minute each by default
    network_mode: host
    user: ${SPILLWAY_USER:-1000:1000}
    read_only: true
    tmpfs: [/tmp] # for the lock of sweep, search, plan, compare and gate
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      SPILLWAY_USER: ${SPILLWAY_USER:-1000:1000} # for the message when this is the wrong one
      SPILLWAY_URI: amqp://spillway:${SPILLWAY_PASSWORD:-spillway}@127.0.0.1:${SPILLWAY_AMQP_PORT:-5672}/
      SPILLWAY_JETSTREAM: nats://spillway:${SPILLWAY_PASSWORD:-spillway}@127.0.0.1:${SPILLWAY_JETSTREAM_PORT:-4222}
      SPILLWAY_KAFKA: kafka://spillway:${SPILLWAY_PASSWORD:-spillway}@127.0.0.1:${SPILLWAY_KAFKA_PORT:-9092}
      SPILLWAY_SQS: sqs+http://127.0.0.1:${SPILLWAY_SQS_PORT:-9324}
      SPILLWAY_MANAGEMENT: http://127.0.0.1:${SPILLWAY_MANAGEMENT_PORT:-15672}
      SPILLWAY_POSTGRES: postgres://spillway:${SPILLWAY_PASSWORD:-spillway}@127.0.0.1:${SPILLWAY_POSTGRES_PORT:-5432}/postgres?sslmode=disable
    volumes:
      - ./results:/work/results
    depends_on:
      rabbitmq:
        condition: service_healthy
      postgres:
        condition: service_healthy

  # One run of several instances, see docs/reference/servers.md. They reach the servers, and each other, by the names of their services.
  # They use the image that `docker compose build spillway` makes.
  lead: &instance
    image: spillway
    profiles: [run]
    init: true
    stop_grace_period: 3m
    user: ${SPILLWAY_USER:-1000:1000}
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      SPILLWAY_TOKEN: ${SPILLWAY_TOKEN:-}
      SPILLWAY_LISTEN: ":7070"
      SPILLWAY_ALLOW_HOST: rabbitmq postgres
      SPILLWAY_URI: amqp://spillway:${SPILLWAY_PASSWORD:-spillway}@rabbitmq:5672/
      SPILLWAY_MANAGEMENT: http://rabbitmq:15672
      SPILLWAY_POSTGRES: postgres://spillway:${SPILLWAY_PASSWORD:-spillway}@postgres:5432/postgres?sslmode=disable
    volumes:
      - ./results:/work/results
  load:
    <<: *instance
    volumes: []
    command: ["join", "lead:7070", "--role", "load"]
  work:
    <<: *instance
    volumes: []
    command: ["join", "lead:7070", "--role", "work"]
