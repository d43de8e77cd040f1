#!/usr/bin/env bash
# Runs the tests on real servers. Further arguments, such as -v, go to go test.
#
#   test.sh short   the unit tests and the main paths (go test -short); needs only Go
#   test.sh all     every test, with the race detector wherever there are goroutines; see test-needs.sh
#
# RACE=1 gives the short tests the race detector, too. TESTLOG names a file of finished tests: those in it do not run
# again, and those that run are added. .ci/run uses both, to run every test once.
#
# The servers are those of SPILLWAY_TEST_URI and the other variables below (all of them), or else a stack of our own.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/stack.sh
. tools/step.sh

tier=${1:-}
variables=(SPILLWAY_TEST_{URI,MANAGEMENT,POSTGRES})
case $tier in
short)
	services=rabbitmq,postgres
	flags=(-short)
	left_out='\#^spillway/tools/lab#d' # a script for sed; the lab measures spillway, and is no part of it
	;;
all)
	services=rabbitmq,jetstream,kafka,sqs,postgres
	variables+=(SPILLWAY_TEST_{JETSTREAM,KAFKA,SQS})
	flags=()
	left_out=
	RACE=1
	;;
*)
	echo "usage: $0 short|all [go test flags]" >&2
	exit 2
	;;
esac
flags+=("${@:2}")
stack_life=2h # a busy machine with a cold build cache takes more than the default

computing= # process group of the tests in the background
work=$(mktemp -d)
computed=$work/computed
log=$(realpath "${TESTLOG:-$work/tests.json}")
resumed=no
[ ! -s "$log" ] || resumed=yes
finish() {
	[ -z "$computing" ] || kill -- "-$computing" 2>/dev/null || true
	rm -rf "$work"
	stack_down
}
trap finish EXIT

# unset_variables prints the variables that name no server.
unset_variables() {
	local name
	for name in "${variables[@]}"; do
		[ -n "${!name:-}" ] || echo "$name"
	done
}

install_brokers() { bin/spillway stack setup --with jetstream,kafka,sqs >/dev/null; }
[ "$tier" = short ] || step "install the other brokers" install_brokers # some tests start their own servers
mapfile -t missing < <(unset_variables)
case ${#missing[@]} in
0)
	echo "testing on the servers given in SPILLWAY_TEST_*"
	# This prints their versions. Problems with them are for the tests to find.
	SPILLWAY_URI=$SPILLWAY_TEST_URI SPILLWAY_MANAGEMENT=$SPILLWAY_TEST_MANAGEMENT SPILLWAY_POSTGRES=$SPILLWAY_TEST_POSTGRES \
		bin/spillway doctor --profile steady || true
	;;
"${#variables[@]}")
	stack_up --services "$services"
	bin/spillway stack status
	# Under no other names: a test of the command line must not find servers in its environment by chance.
	eval "$(bin/spillway stack env --prefix SPILLWAY_TEST_)"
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

export SPILLWAY_TEST_EXECUTABLE=$PWD/bin/spillway

# The tests run without cgo, as `make build` does, so that the two share the build cache.
export CGO_ENABLED=0
testlog=$work/testlog
go build -buildvcs=false -o "$testlog" ./tools/testlog
[ "$resumed" = no ] || flags+=(-exec "'$testlog' exec '$log'")

# tests [-FLAG[=VALUE]...] PACKAGE... runs the tests that are not in the log.
# -count=1: a cached result is worthless, since the servers are part of what is tested. `make lint` vets the code.
# The timeout only ends a hang: internal/e2e alone takes 20 minutes on two busy CPUs.
tests() {
	local own=() packages
	while [[ $1 = -* ]]; do
		own+=("$1")
		shift
	done
	packages=$(go list "$@" | sed "$left_out" | xargs -r "$testlog" left "$log") || return
	[ -n "$packages" ] || return 0
	# shellcheck disable=SC2086 # import paths have no spaces
	go test -json -vet=off -ldflags='-s -w' -shuffle=on -count=1 -timeout 40m "${flags[@]}" "${own[@]}" $packages |
		"$testlog" print "$log" "${flags[@]}"
}

# A test binary with the race detector waits for pending reports before it exits: one second by default.
export GORACE="atexit_sleep_ms=100 ${GORACE:-}"
# concurrent_tests is tests for packages with goroutines.
concurrent_tests() {
	if [ -z "${RACE:-}" ]; then
		tests "$@"
	else
		# Most of the command line's tests wait for plans. They compute in one goroutine, as does the parser of migrations.
		CGO_ENABLED=1 tests -race -gcflags=spillway/internal/{analysis/plan/...,postgres/migration}=-race=false "$@"
	fi
}

# These packages compute in one goroutine, which the linter holds them to (depguard, single-goroutine). The race detector would find nothing in
# them and make them ten times slower.
alone=(./internal/analysis/{compare,gate,plan/builtin,plan/userservice,plan/sim,search,stats,sweep} ./internal/observe/ledger/simulation ./internal/sys/sparse ./internal/report/terminal
	./internal/input/textfile ./tools/lab/{growth,simulated} ./loadgen/{captured,random,template})
# Tests without servers can reach all that these do, so they must reach nine tenths of each.
floor_alone=./internal/validate/...,./internal/broker/topology,./loadgen/arrival,./workers/breaker
floor_concurrent=./internal/validate/...,./internal/observe/ledger,./workers/retry
# The tests that count for each list. Some judges get their evidence from the real observer. The first are like `alone`.
covered_alone=(./internal/validate/... ./internal/broker/topology ./loadgen/arrival ./workers/breaker)
covered_concurrent=(./internal/drill ./internal/observe/{attribution,commits,ledger} ./workers/retry)

# coverage prints the share of statements that the tests reach in each package of the floor, and fails below 90 %.
coverage() {
	# shellcheck disable=SC2086 # a list of patterns
	go list ${floor_alone//,/ } ${floor_concurrent//,/ } | awk '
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
		}' - "$work"/*.cover
}

# Tests of servers wait most of the time. The others take what those leave of the machine, so that all are over sooner.
whole=./internal/e2e matrix=./internal/e2e/matrix
mapfile -t served < <(grep -rlE 'rabbittest\.|postgrestest\.|brokertest\.(Server|Run)|Getenv\("SPILLWAY_TEST_' --include='*_test.go' . --exclude-dir={.git,node_modules,kube} | sed 's|/[^/]*$||' | sort -u | grep -v "^$whole")
served=(./internal/stack "${served[@]}") # the slowest starts first; go list drops the duplicate
mapfile -t others < <(comm -23 \
	<(go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./... | sort) \
	<(go list "$whole" "$matrix" "${served[@]}" "${alone[@]}" "${covered_alone[@]}" "${covered_concurrent[@]}" | sort))
compute() {
	local failed=0
	tests "${alone[@]}" || failed=1
	tests -coverpkg="$floor_alone" -coverprofile="$work/alone.cover" "${covered_alone[@]}" || failed=1
	concurrent_tests -coverpkg="$floor_concurrent" -coverprofile="$work/concurrent.cover" "${covered_concurrent[@]}" || failed=1
	concurrent_tests "${others[@]}" || failed=1
	[ "$tier" = short ] || step "servers on PATH" env -u GOGC tools/test-host.sh || failed=1
	return "$failed"
}
# The compiler, the linker and many tests spend up to a third of their time collecting garbage. The whole program keeps its default.
gc_percent=400
# At the usual priority: at a lower one they would stand still while somebody else's program keeps the machine busy.
set -m # a process group of its own, so that finish ends all of it
GOGC=$gc_percent step "tests without servers" compute >"$computed" 2>&1 &
computing=$!
set +m

failed=0 # one failure does not hide another
GOGC=$gc_percent step "tests of servers" concurrent_tests -p=2 "${served[@]}" || failed=1
wait "$computing" || failed=1
computing=
cat "$computed"
# The whole program is tested when no other test runs: a run whose generator is starved is invalid, and rightly so.
step "matrix of drills" concurrent_tests "$matrix" || failed=1
step "tests of the whole program" concurrent_tests "$whole" || failed=1
"$testlog" slowest "$log"
if [ "$resumed" = no ]; then # otherwise the run that began the log has checked it
	coverage || failed=1
fi
if [ "$tier" = short ]; then
	cat <<-END

		Left to make test-all:
		  the race detector, unless RACE=1
		  pages in a browser, and their bundle (Chromium, Node.js)
		  services and effects in Python; the Spring and Celery examples
		  other brokers: NATS JetStream, Kafka, SQS
		  long scenarios: most faults and defects, clusters, dashboards, example workflows
		  long simulations of plans, the installation of servers, and the tools that measure spillway
		  servers on PATH, from conda-forge
	END
fi
exit "$failed"
