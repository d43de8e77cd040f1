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
go test -tags servers,full,long,nightly -vet=off -count=1 -timeout 5m -run TestMachines -v ./internal/e2e
