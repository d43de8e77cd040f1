#!/usr/bin/env bash
# Runs tiers of tests on real servers; CONTRIBUTING.md has the table. Further arguments, such as -v, go to go test.
#
#   test.sh short   the untagged tests, and those with the tag servers; needs only Go
#   test.sh all     also those with full and long, with the race detector wherever there are goroutines; see test-needs.sh
#   test.sh share   what .ci/run adds to short: those with full, and the share of long that SEED chooses
#
# RACE=1 gives the short tests the race detector, too. ONLY is a regular expression for the files or names of the tests
# to run. TESTLOG names a file to which the time of each test is added.
#
# The servers are those of SPILLWAY_TEST_URI and the other variables below (all of them), or else a stack of our own.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/stack.sh
. tools/step.sh

mode=${1:-}
variables=(SPILLWAY_TEST_{URI,MANAGEMENT,POSTGRES})
case $mode in
short)
	services=rabbitmq,postgres
	tags=servers
	tiers=untagged,servers
	;;
all | share)
	services=rabbitmq,jetstream,kafka,sqs,postgres
	variables+=(SPILLWAY_TEST_{JETSTREAM,KAFKA,SQS})
	tags=servers,full,long
	tiers=full,long
	[ "$mode" = share ] || tiers+=,untagged,servers
	RACE=1
	;;
*)
	echo "usage: $0 short|all|share [go test flags]" >&2
	exit 2
	;;
esac
flags=("${@:2}")
stack_life=2h # a busy machine with a cold build cache takes more than the default

computing= # process group of the tests in the background
work=$(mktemp -d)
computed=$work/computed
log=$(realpath "${TESTLOG:-$work/tests.json}")
finish() {
	[ -z "$computing" ] || kill -- "-$computing" 2>/dev/null || true
	rm -rf "$work"
	stack_down
}
trap finish EXIT

# The tests run without cgo, as `make build` does, so that the two share the build cache.
export CGO_ENABLED=0
go build -buildvcs=false -o "$work/" ./tools/testlog ./tools/tiers
"$work/tiers" >"$work/all"

shares=1 # one of this many long tests is run
[ "$mode" != share ] || shares=8
seed=${SEED:-0}
# The chosen tests, a line each: tier, file and name. A share takes long tests in turn, so it has some of every subject.
ONLY=${ONLY:-} awk -v tiers=",$tiers," -v seed="$((seed % shares))" -v shares="$shares" '
	!index(tiers, "," $1 ",") { next }
	$1 == "long" && long++ % shares != seed { next }
	$2 ~ ENVIRON["ONLY"] || $3 ~ ENVIRON["ONLY"]' "$work/all" >"$work/chosen"
if [ ! -s "$work/chosen" ]; then
	echo "ONLY=${ONLY:-} matches no file or name of a test; \`go run ./tools/tiers\` lists them" >&2
	exit 2
fi
echo "tests to run: $(cut -f1 "$work/chosen" | sort | uniq -c | xargs)"
is_complete=yes # whether all tests of the tags are run
if [ "$mode" = share ] || [ -n "${ONLY:-}" ]; then
	is_complete=no
	flags=("-run=^($(cut -f3 "$work/chosen" | sort -u | paste -sd'|'))\$" "${flags[@]}")
fi

# unset_variables prints the variables that name no server.
unset_variables() {
	local name
	for name in "${variables[@]}"; do
		[ -n "${!name:-}" ] || echo "$name"
	done
}

install_brokers() { bin/spillway stack setup --with jetstream,kafka,sqs >/dev/null; }
[ "$mode" = short ] || step "install the other brokers" install_brokers # some tests start their own servers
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

# tests [-FLAG[=VALUE]...] PACKAGE... runs the chosen tests of these packages.
# -count=1: a cached result is worthless, since the servers are part of what is tested. `make lint` vets the code.
# The timeout only ends a hang: internal/e2e alone takes 20 minutes on two busy CPUs.
tests() {
	[[ $# -gt 0 && ${*: -1} = ./* ]] || return 0 # there is no package
	# The compiler, the linker and many tests spend up to a third of their time collecting garbage.
	GOGC=400 go test -json -tags "$tags" -vet=off -ldflags='-s -w' -shuffle=on -count=1 -timeout 40m "${flags[@]}" "$@" |
		"$work/testlog" print "$log" "${flags[@]}"
}

# A test binary with the race detector waits for pending reports before it exits: one second by default.
export GORACE="atexit_sleep_ms=100 ${GORACE:-}"
# concurrent_tests is tests for packages with goroutines.
concurrent_tests() {
	if [ -z "${RACE:-}" ]; then
		tests "$@"
	else
		# Most of the command line's tests wait for plans. They compute in one goroutine, as does the parser of migrations.
		# For these packages, the flags replace those of the Makefile.
		# Go 1.27 would compile them with allocators that do not inform the race detector, which then reports reused memory.
		# What the tests build themselves keeps the default, and so the build cache.
		CGO_ENABLED=1 GOEXPERIMENT=nosizespecializedmalloc tests -race -exec='env -u GOEXPERIMENT' \
			-gcflags=spillway/internal/{analysis/plan/...,postgres/migration}='-race=false -dwarf=false' "$@"
	fi
}

# is_concurrent PACKAGE succeeds if its code or its tests start a goroutine, synchronise, or use a server. In the other
# packages, the race detector would find nothing, and make the tests ten times slower.
is_concurrent() {
	grep -qE '^\s*go (func|[[:alnum:]_.]+\()|"sync(/atomic)?"$|"golang.org/x/sync/|^//go:build .*servers' "$1"/*.go
}

# Tests without servers can reach all that these packages do, so they must reach nine tenths of each.
floor=./internal/validate/...,./internal/broker/topology,./internal/observe/ledger,./loadgen/arrival,./workers/breaker,./workers/retry
# counts_for_floor PACKAGE succeeds if its tests count. Some judges get their evidence from the real observer.
counts_for_floor() {
	[[ $1 = ./internal/validate?(/*) || ,$floor, = *,$1,* || $1 = ./internal/@(drill|observe/attribution|observe/commits) ]]
}

# coverage prints the share of statements that the tests reach in each package of the floor, and fails below 90 %.
coverage() {
	# shellcheck disable=SC2086 # a list of patterns
	go list ${floor//,/ } | awk '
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

# The packages that have chosen tests, by the flags with which they are compiled.
sequential=() concurrent=() covered=() matrix=() whole=()
while read -r package; do
	if [ "$package" = ./internal/e2e ]; then
		whole+=("$package")
	elif [[ $package = ./internal/e2e/@(matrix|pairs) ]]; then # side by side, since the pairs mostly wait
		matrix+=("$package")
	elif [ "$is_complete" = yes ] && counts_for_floor "$package"; then
		covered+=("$package")
		# These few run twice, which is quicker than to compile all that imports them for both coverage and the race detector.
		if [ -n "${RACE:-}" ] && is_concurrent "$package"; then
			concurrent+=("$package")
		fi
	elif is_concurrent "$package"; then
		concurrent+=("$package")
	else
		sequential+=("$package")
	fi
done < <(cut -f2 "$work/chosen" | sed 's|^|./|; s|/[^/]*$||' | sort -u)

compute() {
	local failed=0
	tests -coverpkg="$floor" -coverprofile="$work/cover" "${covered[@]}" || failed=1
	tests "${sequential[@]}" || failed=1
	if [ "$mode" != short ] && [ -z "${ONLY:-}" ]; then
		GOGC=400 step "generator of the dashboards" go test -C grafana/generator -vet=off -count=1 . || failed=1
		if ((seed % shares == 0)); then # like a long test
			step "servers on PATH" tools/test-host.sh || failed=1
		fi
	fi
	return "$failed"
}
# Concurrent tests wait much of the time. The others take what those leave of the machine, so that all are over sooner.
# At the usual priority: at a lower one they would stand still while somebody else's program keeps the machine busy.
set -m # a process group of its own, so that finish ends all of it
step "sequential tests" compute >"$computed" 2>&1 &
computing=$!
set +m

failed=0 # one failure does not hide another
step "concurrent tests" concurrent_tests -p=3 "${concurrent[@]}" || failed=1
wait "$computing" || failed=1
computing=
cat "$computed"
# The whole program is tested when no other test runs: a run whose generator is starved is invalid, and rightly so.
# It has no race detector, so its tests need none, and it keeps the default GOGC.
step "matrix of drills, pairs of features" tests -p=2 -exec='env -u GOGC' "${matrix[@]}" || failed=1
step "tests of the whole program" tests -exec='env -u GOGC' "${whole[@]}" || failed=1
"$work/testlog" slowest "$log"
if [ "$is_complete" = yes ]; then
	coverage || failed=1
fi
if [ "$mode" = short ]; then
	cat <<-END

		Left to make test-all:
		  the race detector, unless RACE=1
		  pages in a browser, and their bundle (Chromium, Node.js)
		  the generator of the dashboards, and the compose file
		  services and effects in Python; the Spring and Celery examples
		  other brokers: NATS JetStream, Kafka, SQS
		  long scenarios: most faults and defects, clusters, dashboards, example workflows
		  long simulations of plans, the installation of servers, and the tools that measure spillway
		  servers on PATH, from conda-forge
	END
fi
exit "$failed"
