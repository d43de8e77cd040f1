# What tools/compose.sh adds to docker-compose.yml under Podman.
services:
  grafana:
    profiles: [without-image] # only its makers have one, so `up` must not start it
  rabbitmq:
    healthcheck:
      timeout: 2m # the check starts an Erlang VM, which is slow on a busy machine
  spillway:
    pull_policy: never # run.sh has built the image
