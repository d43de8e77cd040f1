#!/usr/bin/env bash
# Tests that a slow machine makes no verdict wrong: a sample of the matrix of drills, and some gates, under tools/disturb.
# SEED chooses the sample and the pauses, by default new ones. DISTURB replaces the other flags of tools/disturb.
set -euo pipefail
cd "$(dirname "$0")/.."
export SPILLWAY_TEST_SEED=${SEED:-$(date +%s)}
DISTURB="-seed $SPILLWAY_TEST_SEED ${DISTURB:--loops 4 -pause 2s -late 3s}"
. tools/stack.sh
. tools/disturb.sh
trap stack_down EXIT

echo "SEED=$SPILLWAY_TEST_SEED repeats this sample"
bin/spillway stack setup --with jetstream,kafka,sqs >/dev/null
stack_life=2h
stack_up --services rabbitmq,jetstream,kafka,sqs,postgres
eval "$(bin/spillway stack env --prefix SPILLWAY_TEST_)"
export SPILLWAY_TEST_EXECUTABLE=$PWD/bin/spillway CGO_ENABLED=0

failed=0 # one failure does not hide another
go test -tags servers,full,long -exec "${disturb[*]}" -vet=off -count=1 -timeout 1h -v -run TestMatrix_verdictsAreTrue ./internal/e2e/matrix || failed=1
go test -tags servers,full,long,nightly -exec "${disturb[*]}" -vet=off -count=1 -timeout 1h -v -run TestDisturbedGate ./internal/e2e || failed=1
exit "$failed"
