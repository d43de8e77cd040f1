#!/usr/bin/env bash
# Runs every cell of internal/e2e/matrix, or those that $ONLY matches: BEHAVIOUR/DRILL/BROKER/START/OBSERVATION, as for go test -run.
# With the argument Commits, it runs the services that spillway knows only by their commits: SERVICE/with-writes or without-writes.
# With Overload, it runs a service at each limit of a broker: BROKER/LIMIT.
# With Requests, it drills a producer: DEFECT/DRILL/queue, path or key.
# With Generated, it judges $N generated services from the seed $SEED on, by default 2,000 new ones.
# With Producers, it drills that many generated producers, by default 100.
# With Pairs, it tries every pair of features in every command (internal/e2e/pairs): COMMAND/FEATURES.
# DISTURB has flags of tools/disturb, under which the drills then run.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/stack.sh
. tools/disturb.sh
trap stack_down EXIT

stack_life=2h # for a busy machine
part=${1:-Matrix}
if [ "$part" = Requests ] || [ "$part" = Generated ] || [ "$part" = Producers ]; then
	stack_up --services rabbitmq,postgres
elif [ "$part" = Commits ]; then
	tools/test-needs.sh npm pip mvn javac
	stack_up --services rabbitmq,postgres
else
	bin/spillway stack setup --with jetstream,kafka,sqs >/dev/null
	stack_up --services rabbitmq,jetstream,kafka,sqs,postgres
fi
eval "$(bin/spillway stack env --prefix SPILLWAY_TEST_)"
export SPILLWAY_TEST_EXECUTABLE=$PWD/bin/spillway CGO_ENABLED=0
if [ "$part" = Generated ]; then
	go test -C internal/e2e/generated -tags servers -vet=off -count=1 -timeout 2h -cases "${N:-2000}" -first "${SEED:-$(date +%s)000}"
	exit
fi
if [ "$part" = Pairs ]; then
	go test -C internal/e2e/pairs -tags servers,full -exec "${disturb[*]}" -vet=off -count=1 -timeout 45m -run "TestPairs/${ONLY:-}" -whole
	exit
fi
# Without a package argument, go test also prints the counts of a test that passes.
go test -C internal/e2e/matrix -tags servers,full,long -exec "${disturb[*]}" -vet=off -count=1 -timeout 2h -run "Test$part/${ONLY:-}" -whole -producers "${N:-100}" -first "${SEED:-$(date +%s)}"
