#!/usr/bin/env bash
# Runs one study: `make lab STUDY=name`. Without a name, it lists them. Each is a branch of run_study.
#
#   SEED      chooses what is drawn; by default, it is new
#   BUDGET    is the time after which a long study leaves out its remaining cases, and writes no page; by default 25m, and 0 is no limit
#   ONLY      selects cases by regular expressions
#   N         is the number of drawn cases, and PAIRS that of a comparison's pairs
#   AGAIN=1   discards what an interrupted study has measured, and OUT is the directory of its runs
#   DISTURB   has flags of tools/disturb, under which the study then runs
#
# Those that write a table of docs/design/evidence.md use the servers of SPILLWAY_URI, SPILLWAY_MANAGEMENT and SPILLWAY_POSTGRES, if set.
set -euo pipefail
cd "$(dirname "$0")/.."

study=${STUDY:-}
if [ -z "$study" ]; then
	sed -nE 's/^\t([a-z-]+)\) +## (.*)/\1\t\2/p' "$0" | awk -F '\t' '{ printf "  %-18s %s\n", $1, $2 }'
	exit
fi

export SEED=${SEED:-$(date +%s)} ONLY=${ONLY:-}
[ "$study" != disturbed ] || DISTURB="-seed $SEED ${DISTURB:--loops 4 -pause 2s -late 3s}"
. tools/apt.sh
. tools/disturb.sh
. tools/stack.sh
trap stack_down EXIT
export CGO_ENABLED=0 SPILLWAY_TEST_EXECUTABLE=$PWD/bin/spillway SPILLWAY_TEST_STUDY=$study SPILLWAY_TEST_SEED=$SEED
export SPILLWAY_TEST_BUDGET=${BUDGET:-25m}
usual=rabbitmq,postgres

# measure SERVICES runs the command of tools/lab that has the name of the study.
measure() {
	if [ -n "${SPILLWAY_URI:-}" ]; then # Go benchmarks read other names than runs do
		export SPILLWAY_TEST_URI=$SPILLWAY_URI SPILLWAY_TEST_MANAGEMENT=${SPILLWAY_MANAGEMENT:-} SPILLWAY_TEST_POSTGRES=${SPILLWAY_POSTGRES:-}
	elif [ -n "$1" ]; then
		test_stack_up "$1"
	fi
	go build -o bin/lab ./tools/lab
	disturbed bin/lab "$study" -seed "$SEED" -budget "$SPILLWAY_TEST_BUDGET" -only "$ONLY" -pairs "${PAIRS:-0}" -o "${OUT:-}" ${AGAIN:+-again}
}

# study_tests PACKAGE PATTERN FLAG... runs tests. Without a package argument, go test prints the counts of a test that passes, too.
study_tests() {
	go test -C "$1" -tags servers,all -exec "${disturb[*]}" -vet=off -count=1 -timeout 4h -run "$2" "${@:3}"
}

speed() {
	local more
	more=$(go run ./tools/lab speed -only "$ONLY" -servers)
	if [ -n "$more" ] && bin/spillway stack setup --with "$more" >/dev/null; then # otherwise, what needs them is left out
		usual+=,$more
	fi
	measure "$usual,prometheus"
}

# other_build puts the source and the program of the revision FROM, by default the last commit, into bin/other.
other_build() {
	rm -rf bin/other
	mkdir -p bin/other
	git archive "${FROM:-HEAD}" | tar -x -C bin/other
	go build -C bin/other -buildvcs=false -o bin/spillway ./cmd/spillway
}

frameworks() {
	tools/test-needs.sh pip npm mvn javac
	tools/examples.sh build spring celery dramatiq nestjs watermill
	test_stack_up "$usual"
	study_tests internal/e2e '^(TestFrameworkMatrix|TestFrameworkDefects|TestWholeDrillSuite|TestPythonExample_twoCommitsLoseEffect)$' -v -parallel 1
}

drill_jetstream() {
	bin/spillway run steady --broker jetstream --quiet
	bin/spillway run outage --broker jetstream --quiet
	bin/spillway drill --random "${N:-50}" --seed "$SEED" --broker jetstream --quiet --again 1 --junit results/drills-jetstream.xml \
		--set workers.ack=after-commit --set 'thresholds=[messages.lost==0, messages.duplicate_effects==0]'
}

kube() {
	if [ -z "${KUBERNETES:-}" ] && ! command -v kube-apiserver >/dev/null && command -v micromamba >/dev/null; then # Debian has no API server
		export KUBERNETES=$PWD/bin/kubernetes/bin
		micromamba create --yes --quiet --prefix "${KUBERNETES%/bin}" --channel conda-forge kubernetes-server kubernetes-client etcd >/dev/null
	fi
	env -u CGO_ENABLED tools/lint.sh tools/kube
	go test -C tools/kube -c -o ../../bin/kube.test
	bin/kube.test -test.timeout 10m
}

run_study() {
	case $study in
	answers) ## how often gate, sweep, search and plan are right in simulations: a minute
		measure '' ;;
	bottlenecks) ## how often a limit is named, and its advice works: 180 runs, within BUDGET; raises broker alarms (ONLY=pool,calm,drawn)
		measure "$every_service" ;;
	brokers) ## the installed brokers side by side: within BUDGET (ONLY=order PAIRS=1)
		measure "$(go run ./tools/lab installed)" ;;
	builds) ## this tree against another revision, in a gate: 2 to 6 minutes (FROM=revision PAIRS=15)
		tools/gate-builds.sh ;;
	calibrate) ## the four measures against a wire tap, the database's timestamps and arithmetic: 5 minutes (ONLY=closed)
		measure "$usual,prometheus" ;;
	commits) ## the verdicts on 51 services without service.done: within BUDGET (ONLY=django/with-writes)
		tools/test-needs.sh npm pip mvn javac
		test_stack_up "$usual"
		study_tests internal/e2e/matrix "TestCommits/$ONLY" -whole ;;
	compose) ## the compose file ten times, and a service in a container; needs Docker, or root and Podman: 10 minutes
		tools/compose.sh 10
		tools/podman/run.sh env SPILLWAY_TEST_IMAGE=localhost/tools SPILLWAY_TEST_STUDY=compose go test -tags servers,all -count=1 -run Container ./internal/sut/process ;;
	disturbed) ## a sample of the matrix, and five gates, beside busy loops and with pauses: 10 minutes
		test_stack_up "$every_service"
		study_tests internal/e2e/matrix TestMatrix_verdictsAreTrue -v
		study_tests internal/e2e TestDisturbedGate -v ;;
	drills) ## random drills, each checked by a second auditor: 25 minutes (N=75)
		bin/spillway drill --random "${N:-75}" --seed "$SEED" --quiet --again 1 --junit results/drills.xml ;;
	drills-jetstream) ## two runs and random drills on NATS JetStream: 15 minutes (N=50)
		drill_jetstream ;;
	frameworks) ## the framework examples against their own logs, and their drills: 12 minutes
		frameworks ;;
	gate) ## the gate's false alarms and power, from 154 runs: 20 to 45 minutes, within BUDGET
		measure "$usual,prometheus" ;;
	generated) ## the verdicts on generated consumers and producers: 18 minutes (N=2000)
		test_stack_up "$usual"
		study_tests internal/e2e/generated . -cases "${N:-2000}" -first "$SEED"
		study_tests internal/e2e/matrix TestProducers -whole -producers $(((${N:-2000} + 19) / 20)) -first "$SEED" ;;
	growth) ## CPU time and memory at ten times the typical input: 15 minutes (ONLY=messages)
		study_tests tools/lab/growth "/($ONLY)" -v -full ;;
	kube) ## deploy/kubernetes on a small local cluster: 4 minutes (KUBERNETES=directory of its programs)
		kube ;;
	machines) ## a run on machines whose clocks are days apart; needs root: a minute
		need ip "for wires between machines" iproute2
		test_stack_up "$usual"
		study_tests internal/e2e TestMachines -v ;;
	matrix) ## the verdicts on sound and defective consumers, on four brokers: within BUDGET (ONLY=auto-ack/./kafka)
		test_stack_up "$every_service"
		study_tests internal/e2e/matrix "TestMatrix/$ONLY" -whole ;;
	memory) ## the memory of a run of ten million messages: 20 to 35 minutes, within BUDGET
		measure "$usual,prometheus" ;;
	overload) ## the diagnosis of a service at each limit of a broker (ONLY=kafka)
		test_stack_up "$every_service"
		study_tests internal/e2e/matrix "TestOverload/$ONLY" -whole ;;
	pairs) ## every pair of features in every command: 25 minutes; a failure's files stay in results/pairs (ONLY=plan/kafka)
		test_stack_up "$every_service"
		study_tests internal/e2e/pairs "TestPairs/$ONLY" -whole ;;
	peers) ## installs the tools that speed compares with: PerfTest, nats bench, kafka-producer-perf-test
		tools/peers.sh ;;
	plan) ## plans against runs of ten settings: 30 minutes, within BUDGET (ONLY=random,stopped)
		measure "$usual,prometheus" ;;
	plan-drawn) ## plans against runs of 70 random profiles, on all brokers: 35 minutes, within BUDGET
		measure "$every_service" ;;
	plan-laws) ## related questions about drawn profiles, such as a looser limit: 25 minutes (N=60)
		study_tests tools/lab TestPlanLaws -law-seed "$SEED" -law-seeds "${N:-60}" ;;
	plan-service) ## a service's plans against 1,000 simulations
		measure '' ;;
	plan-verified) ## a service's plans against runs; needs Node.js
		measure "$usual,prometheus" ;;
	portable) ## a build for macOS: 3 minutes
		GOOS=darwin go build -o /dev/null ./cmd/spillway ;;
	producers) ## the verdicts on the sound and defective variants of examples/shop
		test_stack_up "$usual"
		study_tests internal/e2e/matrix "TestRequests/$ONLY" -whole ;;
	readme) ## the commands of the README and three guides, in fresh clones; needs Docker or root: 30 minutes, within a BUDGET of 20m (ONLY=plan.md)
		SPILLWAY_TEST_BUDGET=${BUDGET:-20m} study_tests docs "TestREADME_commands/$ONLY" -v ;; # a command under way is finished, and make test takes minutes
	retries) ## the retry strategies side by side: 100 runs, within BUDGET (ONLY=strategies)
		measure "$usual,prometheus" ;;
	search) ## searches against a grid of runs around their results: 200 runs, within BUDGET (ONLY=outage)
		measure "$usual,prometheus" ;;
	speed) ## spillway against simple baselines: 60 minutes, and 40 more after peers, within BUDGET (ONLY=plain-loop PAIRS=10)
		speed ;;
	vulnerabilities) ## the known vulnerabilities that the code reaches
		tools/vuln.sh ;;
	waits) ## the time and memory of each command, against another build: 40 minutes, within BUDGET (FROM=revision ONLY=search)
		other_build
		measure "$every_service" ;;
	workflows) ## the example workflows, as GitHub and GitLab run them: 25 minutes
		study_tests docs TestAWorkflow -v ;;
	*)
		echo "there is no study $study; make lab lists them" >&2
		exit 2
		;;
	esac
}

echo "study $study with SEED=$SEED"
run_study
