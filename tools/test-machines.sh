#!/usr/bin/env bash
# The test that `make test-all` leaves out because it changes the network of this machine for some seconds: it needs root rights, and adds machines at wires.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/apt.sh
. tools/stack.sh
trap stack_down EXIT

need ip "for wires between machines" iproute2
stack_up --services rabbitmq,postgres
eval "$(bin/spillway stack env --prefix SPILLWAY_TEST_)"
NIGHTLY=1 go test -vet=off -count=1 -timeout 5m -run TestMachines -v ./internal/e2e
