# What tools/compose.sh adds to docker-compose.yml under Podman.
services:
  grafana:
    profiles: [without-image] # only its makers have one, so `up` must not start it
  rabbitmq:
    ulimits:
      nproc: { soft: 30000, hard: 30000 } # a service with a limit of its own gets none of the defaults in run.sh
    healthcheck:
      timeout: 2m # the check starts an Erlang VM, which is slow on a busy machine
  spillway:
    pull_policy: never # run.sh has built the image
