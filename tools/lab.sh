#!/usr/bin/env bash
# Runs a command of tools/lab; arguments go to it. The servers are those of SPILLWAY_URI, SPILLWAY_MANAGEMENT and SPILLWAY_POSTGRES, else a stack that is
# up, else one of its own. DISTURB has flags of tools/disturb, under which the command then runs.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/stack.sh
. tools/disturb.sh
stack_life=4h
go build -o bin/lab ./tools/lab

# Go benchmarks read other names than runs do.
if [ -n "${SPILLWAY_URI:-}" ]; then
	export SPILLWAY_TEST_URI=$SPILLWAY_URI SPILLWAY_TEST_MANAGEMENT=${SPILLWAY_MANAGEMENT:-} SPILLWAY_TEST_POSTGRES=${SPILLWAY_POSTGRES:-}
else
	trap stack_down EXIT
	services=rabbitmq,postgres,prometheus
	if [ "${1:-}" = brokers ]; then
		services=$(bin/lab installed)
	elif [ "${1:-}" = bottlenecks ] || [ "${1:-}" = plan-drawn ]; then
		bin/spillway stack setup --with jetstream,kafka,sqs >/dev/null
		services=rabbitmq,jetstream,kafka,sqs,postgres
	elif [ "${1:-}" = speed ]; then
		more=$(bin/lab "$@" -servers)
		if [ -n "$more" ] && bin/spillway stack setup --with "$more" >/dev/null; then # what needs them is left out else
			services+=,$more
		fi
	fi
	stack_up --services "$services"
	eval "$(bin/spillway stack env --prefix SPILLWAY_TEST_)"
fi
disturbed bin/lab "$@"
