# `make` lists the targets. Longer recipes are scripts in tools/.

BIN := bin/spillway
# Go writes the commit and its tag, such as v1.2.3, into the binary, and `spillway version` reads them there. If Git fails,
# as in another user's checkout, so would the build.
VCS := $(if $(shell git rev-parse HEAD 2>/dev/null),true,false)
# Tools that bundle and test the web pages. Nothing else needs Node.js.
WEB := internal/report/web/node_modules/.package-lock.json

# Every target compiles without debug information, which the linker would drop, so that all share the build cache. The
# build also raises the compiler's GOGC. The flags of `go env -w` stay.
export GOFLAGS := $(shell cd / && go env GOFLAGS 2>/dev/null) -gcflags=all=-dwarf=false

LINT := go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0 run ./...

.DEFAULT_GOAL := help
.PHONY: help build needs install uninstall package web setup demo bench calibrate bench-self peers bench-memory growth gate-builds answers gate-power check-bottlenecks check-search validate-plan validate-plan-drawn validate-plan-service study study-brokers test test-needs test-all test-share test-java test-again verify schema reference released metrics dashboards screenshots lint lint-main lint-generator lint-examples vuln fmt fmt-check tidy-check tiers api api-data smoke drills drills-random drills-nightly drills-jetstream matrix matrix-commits matrix-generated matrix-pairs frameworks-nightly compose-nightly workflows-nightly readme-nightly disturbed-nightly machines-nightly kube clean

help:
	@awk -F ':.*## ' '/^##@ / {printf "\n%s\n", substr($$0, 5)} /^[a-z-]+:.*## / {printf "  %-20s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Build and install

# Without cgo no C compiler is needed, and `make test` reuses what was compiled here.
build: ## build bin/spillway
	@tools/needs.sh
	CGO_ENABLED=0 GOGC=400 go build -buildvcs=$(VCS) -ldflags '-s -w' -o $(BIN) ./cmd/spillway

needs: # before the build, which takes longer
	@tools/needs.sh

setup: needs build ## download the servers, once
	@bin/spillway stack setup

install: ## install bin/spillway with manual pages and completion (PREFIX=/usr/local DESTDIR=)
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' packaging/install.sh

uninstall: ## remove what `make install` installed (PREFIX=/usr/local DESTDIR=)
	@PREFIX='$(PREFIX)' DESTDIR='$(DESTDIR)' packaging/install.sh remove

# Without the paths of this checkout, so that two builds of a commit are the same.
package: export GOFLAGS += -trimpath
package: build ## write a .deb and a .tar.gz into dist/
	@rm -f dist/spillway[-_]* # so that a glob does not install an older package
	@packaging/package.sh

clean: ## remove build output; results and downloaded servers stay
	rm -rf bin dist internal/report/web/node_modules

##@ Try it

demo: setup ## stop PostgreSQL for 15 s under load, and account for every message; passes on a busy machine, too
	bin/spillway run outage --rate 100 --busy-machine

bench: setup ## run the profiles steady and outage on real servers and print both summaries
	@tools/bench.sh

smoke: setup ## send 1,800 messages through real servers and account for each
	bin/spillway run steady -r 300 -z 5s --quiet --set load.warmup=1s --busy-machine \
		--set 'thresholds=[messages.applied==1800, messages.publishes==1800, messages.retries_scheduled==0]'

drills: setup ## run every drill on real servers
	bin/spillway drill --all

drills-random: setup ## run five random drills, each checked by a second auditor (N=5 SEED=1)
	bin/spillway drill --random $(or $(N),5) --seed $(or $(SEED),1) --quiet --again 2

##@ Test

test: setup ## run the unit tests and the main paths on real RabbitMQ and PostgreSQL, and check coverage; needs only Go (TESTFLAGS=-v RACE=1)
	@tools/test.sh short $(TESTFLAGS)

test-needs: # before the build and the downloads, which take longer
	@tools/test-needs.sh

test-all: test-needs setup $(WEB) ## run every test: also race detector, browser, Spring, Python, other brokers, long scenarios (TESTFLAGS=-v ONLY=redrive)
	@tools/test.sh all $(TESTFLAGS)

test-share: test-needs setup $(WEB) ## run what .ci/run adds to make test: the tier full, and an eighth of the tier long (SEED=0)
	@tools/test.sh share $(TESTFLAGS)

test-java: setup ## run only the Kafka and SQS tests, whose servers need Java: 0.3 GB more
	@tools/test-java.sh

test-again: $(if $(SHORT),setup,test-needs setup $(WEB)) ## run every test ten times in a row, half of them disturbed, until one fails (N=10 BUSY=5 DISTURB='-loops 2'; SHORT=1 for those of make test)
	@N=$(N) BUSY=$(BUSY) SHORT=$(SHORT) tools/test-again.sh

gate-builds: setup ## gate this tree against another revision, in pairs on the same servers: 2 to 6 minutes (FROM=revision PAIRS=15)
	@FROM='$(FROM)' PAIRS='$(PAIRS)' tools/gate-builds.sh

# The image has no libraries.
kube: export CGO_ENABLED = 0
kube: setup ## lint tools/kube, and apply deploy/kubernetes to a small local cluster: a minute (KUBERNETES=directory of its programs)
	cd tools/kube && env -u CGO_ENABLED $(LINT)
	go test -C tools/kube -c -o ../../bin/kube.test
	@bin/kube.test -test.timeout 10m

##@ Check the code

lint: lint-main lint-generator lint-examples ## golangci-lint, hadolint, actionlint and the linters of the examples, pinned

lint-main:
	$(LINT)
	cd tools/api && $(LINT)
	@tools/hadolint.sh
	@tools/lint-action.sh

lint-generator:
	cd grafana/generator && $(LINT)

lint-examples:
	@tools/examples.sh lint $(LINT)

vuln: ## govulncheck, pinned: known vulnerabilities that the code reaches
	@tools/vuln.sh

fmt: ## format the code
	gofmt -w cmd grafana internal loadgen packaging profiles tools workers

fmt-check: ## fail when a file is not formatted
	@unformatted=$$(gofmt -l cmd grafana internal loadgen packaging profiles tools workers); \
	if [ -n "$$unformatted" ]; then echo "not formatted (make fmt):"; echo "$$unformatted"; exit 1; fi

tidy-check: ## fail when go.mod or go.sum is not tidy
	go mod tidy -diff
	go mod tidy -C tools/api -diff
	go mod tidy -C grafana/generator -diff

tiers: ## count the tests in each tier, and fail when one is in none, or a tier does not compile without the higher ones
	@tools/tiers.sh

api: ## fail when the public Go packages break a release: apidiff, and a program of another module
	go test -C tools/api -count=1 -timeout 1h .

verify: $(WEB) ## fail when a generated file is out of date, and name the command that updates it
	go test -tags servers,full -count=1 -run 'IsTheCommittedOne$$|^TestThePageOfMetrics|^TestReleasedNames' ./internal/cli ./internal/observe/metrics ./internal/profile ./internal/validate ./internal/report/web ./profiles
	go test -C grafana/generator -count=1 .

##@ Regenerate files

schema: ## regenerate the profile schema, docs/reference/profile.md and the table of faults
	go test ./internal/profile -count=1 -update

reference: schema ## regenerate docs/reference/commands.md, docs/reference/profile.md and docs/reference/findings.md
	go test ./internal/cli ./internal/validate -count=1 -run PageIsTheCommittedOne -update

released: ## add new names (flags, keys, metrics, codes) to the list of released names
	go test ./internal/cli -count=1 -run TestReleasedNames -update

api-data: ## regenerate the API data of each release in tools/api/testdata; needs the Git history
	go test -C tools/api -count=1 . -update

debian-keys: ## renew the public keys of Debian that spillway carries; needs apt and the network
	go run ./tools/debiankeys

metrics: ## regenerate the table in METRICS.md
	go test ./internal/observe/metrics -count=1 -run TestThePageOfMetrics -update

dashboards: ## regenerate grafana/dashboards
	go run -C grafana/generator .

screenshots: setup ## retake the pictures in docs from real runs; needs Chromium, pika and psycopg: two minutes
	@tools/test-needs.sh chromium && go run -tags servers,full ./tools/screenshots

$(WEB): internal/report/web/package-lock.json
	@command -v npm >/dev/null || { echo "Node.js and npm are missing, which bundle and test the pages: install Node.js 26 from https://nodejs.org" >&2; exit 1; }
	cd internal/report/web && npm ci --silent --prefer-offline
	@touch $@

web: $(WEB) ## bundle internal/report/web/src into dist; needs Node.js
	cd internal/report/web && rm -rf dist && node build.mjs

##@ Measure spillway itself

# Most of these write the tables of docs/design/evidence.md. An interrupted target resumes; AGAIN=1 restarts it. ONLY= takes comma-separated names or
# regular expressions. With ONLY=, bench-self updates just those rows, and the other targets leave the page unchanged.

calibrate: setup ## compare the four measures with a wire tap and the database's own timestamps, recovery and priorities with arithmetic, and the broker's CPU time with /proc: five minutes (ONLY=closed)
	@tools/lab.sh calibrate $(if $(ONLY),-only '$(ONLY)')

bench-self: setup ## measure spillway's speed against simple baselines: 60 minutes, 40 more after make peers (ONLY=plain-loop PAIRS=10 AGAIN=1)
	@tools/lab.sh speed $(if $(PAIRS),-pairs $(PAIRS)) $(if $(ONLY),-only '$(ONLY)') $(if $(AGAIN),-again)

peers: ## install the tools that bench-self compares with: PerfTest, nats bench, kafka-producer-perf-test
	@tools/peers.sh

bench-memory: setup ## measure the memory of a run of ten million messages, and of a lead of a hundred million: 20 to 35 minutes (AGAIN=1)
	@tools/lab.sh memory $(if $(AGAIN),-again)

growth: ## measure CPU time and memory at ten times the typical input: a few minutes, no servers (ONLY=messages)
	@go test -tags servers,full -count=1 -v -run '/($(ONLY))' ./tools/lab/growth -full

answers: build ## measure how often gate, sweep, search and plan are right in simulations: a minute, no servers
	@go run ./tools/lab answers

gate-power: setup ## measure the gate's false alarms and power from 154 runs: 20 to 45 minutes
	@tools/lab.sh gate

check-bottlenecks: setup ## inject sixteen bottlenecks and overload ten services, count how often the limit is named, and follow the advice, also for 42 random profiles: 180 runs; raises broker alarms (ONLY=pool,calm,drawn SEED=1)
	@tools/lab.sh bottlenecks $(if $(ONLY),-only '$(ONLY)') $(if $(SEED),-seed $(SEED))

check-search: setup ## compare searches with a grid of runs around their results: 200 runs (ONLY=outage)
	@tools/lab.sh search $(if $(ONLY),-only '$(ONLY)')

validate-plan: setup ## compare plans with runs: 70 minutes (ONLY=random,stopped SEED=1)
	@tools/lab.sh plan $(if $(ONLY),-only '$(ONLY)')
	@$(if $(ONLY),true,tools/lab.sh plan-drawn $(if $(SEED),-seed $(SEED)))

validate-plan-drawn: setup ## compare plans with runs of 70 random profiles on all brokers, from a new seed: 40 minutes (SEED=1)
	@tools/lab.sh plan-drawn $(if $(SEED),-seed $(SEED))

validate-plan-service: setup ## compare a service's plans with 1,000 simulations and with runs: half an hour, needs Node.js
	@go run ./tools/lab plan-service; simulated=$$?; tools/lab.sh plan-verified && exit $$simulated

study: setup ## compare retry strategies: 100 runs (ONLY=strategies AGAIN=1)
	@tools/lab.sh retries $(if $(ONLY),-only '$(ONLY)') $(if $(AGAIN),-again)

study-brokers: setup ## compare the installed brokers, or resume an interrupted study (ONLY=order PAIRS=1 OUT=directory)
	@tools/lab.sh brokers $(if $(PAIRS),-pairs $(PAIRS)) $(if $(ONLY),-only '$(ONLY)') $(if $(OUT),-o '$(OUT)')

##@ Nightly

drills-nightly: setup ## run a hundred random drills with fixed seeds: half an hour
	bin/spillway drill --random 100 --seed 1 --quiet --again 1 --junit results/drills-nightly.xml

drills-jetstream: setup ## run steady, outage and fifty random drills on NATS JetStream (N=50 SEED=1): half an hour
	bin/spillway run steady --broker jetstream --quiet
	bin/spillway run outage --broker jetstream --quiet
	bin/spillway drill --random $(or $(N),50) --seed $(or $(SEED),1) --broker jetstream --quiet --again 1 --junit results/drills-jetstream.xml \
		--set workers.ack=after-commit --set 'thresholds=[messages.lost==0, messages.duplicate_effects==0]'

matrix: setup ## drill sound and defective consumers on four brokers, and producers, and count right, unknown and wrong verdicts: 50 minutes (ONLY=auto-ack/./kafka)
	@ONLY='$(ONLY)' tools/test-matrix.sh
	@$(if $(ONLY),true,tools/test-matrix.sh Requests)
	@$(if $(ONLY),true,tools/test-matrix.sh Overload)

matrix-commits: setup ## drill 51 services without service.done, and compare the verdicts with their tables: half an hour (ONLY=django/with-writes)
	@ONLY='$(ONLY)' tools/test-matrix.sh Commits

matrix-generated: setup ## judge 2,000 generated consumers and 100 producers, and count right, unknown and wrong verdicts (SEED=1 N=10 ONLY=consumers)
	@$(if $(filter producers,$(ONLY)),true,SEED='$(SEED)' N='$(N)' tools/test-matrix.sh Generated)
	@$(if $(filter consumers,$(ONLY)),true,SEED='$(SEED)' N='$(N)' ONLY= tools/test-matrix.sh Producers)

matrix-pairs: setup ## try every pair of features in run, search, sweep, plan, gate and drill: 15 minutes (ONLY=plan/kafka)
	@ONLY='$(ONLY)' tools/test-matrix.sh Pairs

frameworks-nightly: setup ## run the framework examples in four scenarios and compare with their own logs; drill each
	@tools/test-frameworks.sh

compose-nightly: setup ## bring the compose file up ten times, each time with a run, and kill a service in a container, on Docker or Podman: ten minutes
	@tools/compose.sh 10
	@tools/podman/run.sh env SPILLWAY_TEST_IMAGE=localhost/tools go test -tags servers,full,long,nightly -count=1 -run Container ./internal/sut/process

workflows-nightly: setup ## run the example workflows as GitHub and GitLab do: ten minutes
	go test -tags servers,full,long,nightly -count=1 -timeout 1h -v -run TestAWorkflow ./docs

readme-nightly: ## run the commands of the README and the first three guides; needs Python with venv, Node.js, and Docker or root (ONLY=plan.md)
	go test -tags servers,full,long,nightly -count=1 -timeout 4h -v -run 'TestREADME_commands/$(ONLY)' ./docs

disturbed-nightly: setup ## run a sample of the matrix, and five gates, beside busy loops and with pauses; no verdict may be wrong (SEED=1 DISTURB='-loops 4')
	@SEED='$(SEED)' tools/test-disturbed.sh

machines-nightly: setup ## test a run on machines whose clocks are days apart, as root: a minute
	@tools/test-machines.sh
