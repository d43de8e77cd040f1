#!/usr/bin/env bash
# Runs tests on real servers; CONTRIBUTING.md has the table. Further arguments, such as -v, go to go test.
#
#   test.sh servers   the untagged tests, and those with the tag servers; needs only Go
#   test.sh all       also those with the tag all; see test-needs.sh
#   test.sh sample    the part of all that .ci/sample lists
#
# RACE=1 turns the race detector on. ONLY is a pattern for go test -run. TESTLOG names a file to which the time of each test is added.
# The servers are those of SPILLWAY_TEST_URI and the other variables below (all of them), or else a stack of our own.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/stack.sh
. tools/step.sh

mode=${1:-}
flags=(${ONLY:+"-run=$ONLY"} "${@:2}")
variables=(SPILLWAY_TEST_{URI,MANAGEMENT,POSTGRES})
case $mode in
servers)
	services=rabbitmq,postgres
	tags=servers
	;;
all | sample)
	services=$every_service
	tags=servers,all
	variables+=(SPILLWAY_TEST_{JETSTREAM,KAFKA,SQS})
	;;
*)
	echo "usage: $0 servers|all|sample [go test flags]" >&2
	exit 2
	;;
esac

work=$(mktemp -d)
log=$(realpath "${TESTLOG:-$work/tests.json}")
background= # a process group
trap '[ -z "$background" ] || kill -- "-$background" 2>/dev/null || true; rm -rf "$work"; stack_down' EXIT

# The tests run without cgo, as `make build` does, so that the two share the build cache.
export CGO_ENABLED=0 SPILLWAY_TEST_EXECUTABLE=$PWD/bin/spillway
# A test binary with the race detector waits for pending reports before it exits: one second by default.
export GORACE="atexit_sleep_ms=100 ${GORACE:-}"

unset_variables() {
	local name
	for name in "${variables[@]}"; do
		[ -n "${!name:-}" ] || echo "$name"
	done
}

find_servers() {
	install_brokers "$services" # some tests start their own servers
	mapfile -t missing < <(unset_variables)
	case ${#missing[@]} in
	0)
		echo "testing on the servers given in SPILLWAY_TEST_*"
		# This prints their versions. Problems with them are for the tests to find.
		SPILLWAY_URI=$SPILLWAY_TEST_URI SPILLWAY_MANAGEMENT=$SPILLWAY_TEST_MANAGEMENT SPILLWAY_POSTGRES=$SPILLWAY_TEST_POSTGRES \
			bin/spillway doctor --profile steady || true
		;;
	"${#variables[@]}")
		test_stack_up "$services"
		bin/spillway stack status
		if [ -n "$(unset_variables)" ]; then
			echo "the running stack lacks some of $services: stop it with bin/spillway stack down, and try again" >&2
			exit 2
		fi
		;;
	*)
		echo "set all of ${variables[*]}, or none; missing: ${missing[*]}" >&2
		exit 2
		;;
	esac
}

# tests FLAG... PACKAGE... is go test. A cached result would be worthless, since the servers are part of what is tested.
# `make lint` vets the code. The timeout only ends a hang.
tests() {
	# The compiler, the linker and many tests spend up to a third of their time collecting garbage.
	GOGC=400 go test -json -tags "$tags" -vet=off -ldflags='-s -w' -shuffle=1 -count=1 -timeout 90m "${flags[@]}" "$@" |
		"$work/testlog" print "$log" "${flags[@]}"
}

# racing_tests is tests with the race detector, if RACE is set. Three packages run at once, since many wait for servers.
racing_tests() {
	if [ -z "${RACE:-}" ]; then
		tests -p=3 "$@"
		return
	fi
	# Many tests wait for simulations, verdicts or migrations, which compute in one goroutine. For those, the flags replace the Makefile's.
	# Go 1.27 would compile them with allocators that do not inform the race detector, which then reports reused memory.
	# What the tests build themselves keeps the default, and so the build cache.
	CGO_ENABLED=1 GOEXPERIMENT=nosizespecializedmalloc tests -p=3 -race -exec='env -u GOEXPERIMENT' \
		-gcflags=spillway/internal/{analysis/...,model/sim,validate/...,postgres/migration}='-race=false -dwarf=false' \
		-gcflags=spillway/internal/analysis/plan/...=-dwarf=false "$@"
}

# program_tests is tests for internal/e2e. They run the binary, which has no race detector and keeps the default GOGC.
# No other test runs meanwhile: a run whose generator is starved is invalid, and rightly so.
program_tests() {
	tests -p=2 -exec='env -u GOGC' "$@"
}

# Tests without servers can reach all that these packages do, so they must reach nine tenths of each.
floor=(./internal/validate/... ./internal/broker/topology ./internal/observe/ledger ./loadgen/arrival ./workers/breaker ./workers/retry)

# check_coverage prints the share of statements that the tests reach in each package of the floor, and fails below 90 %.
check_coverage() {
	# Some judges get their evidence from the real observer.
	tags='' tests -coverpkg="$(IFS=, && echo "${floor[*]}")" -coverprofile="$work/cover" "${floor[@]}" ./internal/{drill,observe/{attribution,commits}} || return
	[ -z "${ONLY:-}" ] || return 0
	go list "${floor[@]}" | awk '
		NR == FNR { packages[++n] = $1; next }
		FNR > 1 {
			package = $1
			sub("/[^/]*$", "", package)
			if (!seen[$1]++) all[package] += $2
			if ($3 > 0 && !hit[$1]++) reached[package] += $2
		}
		END {
			for (i = 1; i <= n; i++) {
				share = all[packages[i]] ? 100 * reached[packages[i]] / all[packages[i]] : 0
				printf "%5.1f %% covered: %s%s\n", share, packages[i], share < 90 ? ", want 90" : ""
				low += share < 90
			}
			exit (low > 0)
		}' - "$work/cover"
}

run_sample() {
	local package name packages
	grep '^[a-z]' .ci/sample >"$work/sample"
	flags=("-run=^($(awk '{ print $2 }' "$work/sample" | paste -sd'|'))\$" "${flags[@]}")
	mapfile -t packages < <(awk '$1 != "internal/e2e" { print "./" $1 }' "$work/sample" | sort -u)

	step "sample of the packages" racing_tests "${packages[@]}" || failed=1
	step "sample of the whole program" program_tests ./internal/e2e || failed=1
	while read -r package name _; do
		grep -qE "\"pass\",\"package\":\"spillway/$package\",\"test\":\"$name\"" "$log" || { echo "FAIL: $name of .ci/sample did not pass" && failed=1; }
	done <"$work/sample"
}

# These packages start no goroutine, and mostly compute. The race detector would find nothing, and make their tests ten times slower.
# The exceptions are the planner and the reader of commits of e2e/generated, which have it in experiment/planrun and observe.
computing='^spillway/(internal/(analysis|cli|model|profile|input/recording|report/(document|[a-z]+doc)|observe/ledger/simulation|e2e/generated)|docs|profiles|tools/lab/(growth|serviceplans|simulated))(/|$)'

compute() {
	local code=0
	tests "$@" || code=1
	check_coverage || code=1
	return "$code"
}

run_every_test() {
	local sequential concurrent
	go list -tags "$tags" -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... |
		grep -vE '^spillway/internal/(validate|e2e(/matrix|/pairs)?$)' >"$work/packages"
	mapfile -t sequential < <(grep -E "$computing" "$work/packages")
	mapfile -t concurrent < <(grep -vE "$computing" "$work/packages")

	# The concurrent tests wait much of the time, and the others take what they leave of the machine.
	set -m # a process group of its own, so that the trap ends all of it
	step "sequential packages" compute "${sequential[@]}" >"$work/computed" 2>&1 &
	background=$!
	set +m
	# check_coverage runs these two of internal/drill, which only compute.
	step "concurrent packages" racing_tests -skip='^Test(PoisonMessage_spoilsEveryTextOrNamesIt|Random_validAndDeterministic)$' "${concurrent[@]}" || failed=1
	wait "$background" || failed=1
	background=
	cat "$work/computed"

	step "whole program" program_tests ./internal/e2e || failed=1
	[ "$mode" = all ] || return 0

	step "drills, and pairs of features" program_tests ./internal/e2e/{matrix,pairs} || failed=1
	[ -z "${ONLY:-}" ] || return 0
	step "generator of the dashboards" go test -C grafana/generator -vet=off -count=1 . || failed=1
	step "servers on PATH" tools/test-host.sh || failed=1
}

go build -buildvcs=false -o "$work/" ./tools/testlog
find_servers
failed=0 # one failure does not hide another
if [ "$mode" = sample ]; then run_sample; else run_every_test; fi
"$work/testlog" slowest "$log"
[ "$mode" != servers ] || echo "Not tested: the other brokers, the browser, the examples and the long scenarios; make test-all runs them."
exit "$failed"
