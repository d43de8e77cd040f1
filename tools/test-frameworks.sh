#!/usr/bin/env bash
# Runs every framework example in every scenario, one run at a time, and prints the table of outcomes. Then it runs the whole drill suite.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/stack.sh
trap stack_down EXIT

tools/test-needs.sh pip npm mvn javac
tools/examples.sh build spring celery dramatiq nestjs watermill
stack_life=1h
stack_up --services rabbitmq,postgres
eval "$(bin/spillway stack env --prefix SPILLWAY_TEST_)"
export SPILLWAY_TEST_EXECUTABLE=$PWD/bin/spillway CGO_ENABLED=0
go test -tags servers,full,long,nightly -vet=off -count=1 -timeout 50m -parallel 1 -v -run '^(TestFrameworkMatrix|TestFrameworkDefects|TestWholeDrillSuite|TestPythonExample_twoCommitsLoseEffect)$' ./internal/e2e
