#!/usr/bin/env bash
# Tests the shipped compose file for real, and takes it down again.
#
#   compose.sh [TIMES]       up, an outage on RabbitMQ, a run on NATS and one that other instances share; once, each command that has several runs
#   compose.sh -c COMMANDS   the commands of a page as they are written, which must make a run
#
# Prometheus must then have the four measures of the outage, or of that run.
# Without a Docker engine Podman does it, with images of our own, since not every machine reaches a registry. So a change of an official
# image shows only with Docker. Under Podman, Grafana is left out.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/apt.sh

for command in curl jq; do
	need "$command" "to query Prometheus" "$command"
done
if ! docker info >/dev/null 2>&1; then
	exec tools/podman/run.sh env COMPOSE_FILE=docker-compose.yml:tools/podman/compose.yml IMAGE_IS_BUILT=1 "$PWD/tools/compose.sh" "$@"
fi
[ -n "${IMAGE_IS_BUILT:-}" ] || docker compose build --quiet spillway

out=$(mktemp -d results/compose-XXXXXX) # the container sees only results; a run of -c is newer than this
# down also removes what `up` does not start.
down() { docker compose --profile '*' down --volumes; }
trap 'down >/dev/null 2>&1; rm -rf "$out"' EXIT

# query PROMQL prints the value of the first series, or null.
query() {
	curl --silent --show-error --fail "http://127.0.0.1:${SPILLWAY_PROMETHEUS_PORT:-9090}/api/v1/query" --data-urlencode "query=$1" |
		jq --raw-output '.data.result[0].value[1]'
}

# check_measures RESULT fails unless Prometheus has each of the four measures: its final value as in that result.json, and a series to chart.
check_measures() {
	local run tile path chart want final peak failed=0
	run=$(jq --raw-output .run.id "$1")
	while read -r tile path chart; do
		want=$(jq ".$path" "$1")
		final=$(query "last_over_time(spillway_$tile{run_id=\"$run\"}[1h])")
		peak=$(query "max(max_over_time(spillway_$chart{run_id=\"$run\"}[1h]))")
		echo "Prometheus: spillway_$tile is $final ($path: $want); spillway_$chart reached $peak"
		jq --null-input --exit-status "$want != null and $final == $want and $peak > 0" >/dev/null || failed=1
	done <<-'END'
		result_oldest_age_seconds oldest_age_seconds.unsettled.max oldest_age_seconds
		result_confirm_latency_seconds latency_seconds.confirm.p99 confirm_latency_seconds_count
		result_retry_storm_per_second retry_storm.size_per_second retry_returns_total
		result_inbox_throughput_per_second inbox.applied_per_second handled_total
	END
	[ "$failed" -eq 0 ] || { echo "Prometheus lacks a measure of run $run, or has another value"; return 1; }
}

spillway() { docker compose run --rm --no-deps spillway "$@"; }
busy=(--set expect.busy_machine=true --set 'thresholds=[]') # a slow machine would miss them
outage=(outage --rate 100 --duration 6s --set load.warmup=0s --set 'faults=[{kind: postgres.stop, from: 1s, for: 2s}]' "${busy[@]}")
steady=(steady --rate 100 --set load.duration=2s --set load.warmup=0s "${busy[@]}")

# series COMMAND ARGUMENTS... fails unless the command makes runs and answers. Runs this short may well miss an objective (3) or decide nothing (5).
series() {
	local code=0
	spillway "$@" --out "$out/$1" || code=$?
	if [[ $code != [035] ]] || [ -z "$(find "$out/$1" -name result.json)" ]; then
		echo "$1 does not work in the image: exit code $code"
		return 1
	fi
}

# These also need the machine's lock, in /tmp.
check_series() {
	series sweep "${steady[@]}" --vary workers.prefetch=10,50 --repeat 1 --pairs 1
	series search "${steady[@]}" --for outage --longest 1s
	series plan --from "$out/sweep" --rate 100 --verify --verify-for 2s
	series compare --run steady "${steady[@]}" --pairs 1
	spillway gate "$out/compare/a/profile.yaml" --baseline "$out/baseline" --accept "short runs"
	series gate --baseline "$out/baseline" --pairs 5 --max-time 10s
}

if spillway run no-such-profile >/dev/null 2>&1; then
	echo "the engine does not report the exit code of a container, so no check here could fail"
	exit 1
fi

if [ "${1:-}" = -c ]; then
	bash -e -c "$2"
	check_measures "$(find results -mindepth 2 -maxdepth 2 -name result.json -newer "$out" | sort | tail -n 1)"
	exit
fi

export SPILLWAY_USER=$(id -u):$(id -g) COMPOSE_PROFILES=jetstream SPILLWAY_TOKEN=$(openssl rand -hex 32)
times=${1:-1}
for ((i = 1; i <= times; i++)); do
	began=$SECONDS
	docker compose up --detach --wait --wait-timeout 300 || { docker compose logs --tail 20; exit 1; }
	echo "start $i of $times: up after $((SECONDS - began)) s"
	spillway run "${outage[@]}" --out "$out/outage-$i"
	check_measures "$out/outage-$i/result.json"
	spillway run "${steady[@]}" --broker jetstream --out "$out/jetstream-$i"
	[ "$i" -gt 1 ] || check_series
	docker compose up --detach --no-deps --scale load=2 load work
	docker compose run --rm --no-deps --use-aliases lead run "${steady[@]}" --load-instances 2 --work-instances 1 --out "$out/instances-$i"
	down
	[ -z "$(docker compose --profile '*' ps --all --quiet)" ] || { echo "down has left containers"; exit 1; }
done
