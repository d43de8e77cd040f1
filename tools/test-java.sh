#!/usr/bin/env bash
# A part of `make test-all`: the tests of Kafka and SQS, whose servers run on Java. They add these to the root of `make setup`, 0.3 GB.
# In packages that have other tests, too, they are those with Kafka or SQS in their names.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/stack.sh
trap stack_down EXIT

tools/test-needs.sh gcc mvn
bin/spillway stack setup --with kafka,sqs
stack_up --services rabbitmq,kafka,sqs,postgres
eval "$(bin/spillway stack env --prefix SPILLWAY_TEST_)"
export SPILLWAY_TEST_EXECUTABLE=$PWD/bin/spillway CGO_ENABLED=1

mapfile -t packages < <(grep -rlE 'SPILLWAY_TEST_(KAFKA|SQS)' --include='*_test.go' . | xargs -n1 dirname | sort -u)
failed=0 # one failure does not hide another
for package in "${packages[@]}"; do
	only=(-run '(?i)kafka|sqs')
	[[ $package != ./internal/broker/@(kafka|sqs) ]] || only=()
	go test -tags servers,full,long -vet=off -race -shuffle=on -count=1 -timeout 15m "${only[@]}" "$package" || failed=1
done
exit "$failed"
