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

.DEFAULT_GOAL := help
.PHONY: help build setup install uninstall package clean demo test test-all test-sample lab lint fmt schema reference debian-keys metrics dashboards screenshots web

help:
	@awk -F ':.*## ' '/^##@ / {printf "\n%s\n", substr($$0, 5)} /^[a-z-]+:.*## / {printf "  %-20s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

##@ Build and install

# Without cgo no C compiler is needed, and `make test` reuses what was compiled here.
build: ## build bin/spillway
	@tools/needs.sh
	CGO_ENABLED=0 GOGC=400 go build -buildvcs=$(VCS) -ldflags '-s -w' -o $(BIN) ./cmd/spillway

setup: build ## download the servers, once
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

##@ Test

test: setup ## run the unit tests and the main paths on real RabbitMQ and PostgreSQL, and check coverage; needs only Go (TESTFLAGS=-v RACE=1 ONLY=Redrive)
	@tools/test.sh servers $(TESTFLAGS)

# The tools are checked before the build and the downloads, which take longer.
test-all: ## run every test: also the other brokers, the browser, the examples and the long scenarios (TESTFLAGS=-v RACE=1 ONLY=Redrive)
	@tools/test-needs.sh && $(MAKE) --no-print-directory setup $(WEB)
	@tools/test.sh all $(TESTFLAGS)

test-sample: ## run the part of test-all that .ci/run adds to make test; see .ci/sample
	@tools/test-needs.sh && $(MAKE) --no-print-directory setup $(WEB)
	@tools/test.sh sample $(TESTFLAGS)

lab: $(if $(STUDY),setup) ## run a study, or list them (STUDY=name SEED=1 ONLY=case); see tools/lab.sh
	@tools/lab.sh

##@ Check the code

lint: ## golangci-lint, gofmt, go mod tidy, hadolint, actionlint and the linters of the examples, pinned
	@tools/lint.sh

fmt: ## format the code
	gofmt -w cmd docs grafana internal loadgen packaging profiles tools workers

##@ Regenerate files

schema: ## regenerate the profile schema, docs/reference/profile.md and the table of faults
	go test ./internal/profile -count=1 -update

reference: schema ## regenerate commands.md, profile.md and findings.md in docs/reference, and the snapshot of names
	go test ./internal/cli ./internal/validate -count=1 -run PageIsTheCommittedOne -update
	go test ./internal/cli -count=1 -run TestNamesSnapshot -update

debian-keys: ## renew the public keys of Debian that spillway carries; needs apt and the network
	go run ./tools/debiankeys

metrics: ## regenerate the table in METRICS.md
	go test ./internal/observe/metrics -count=1 -run TestThePageOfMetrics -update

dashboards: ## regenerate grafana/dashboards
	go run -C grafana/generator .

screenshots: setup ## retake the pictures in docs from real runs; needs Chromium, pika and psycopg: two minutes
	@tools/test-needs.sh chromium && go run -tags servers,all ./tools/screenshots

$(WEB): internal/report/web/package-lock.json
	@command -v npm >/dev/null || { echo "Node.js and npm are missing, which bundle and test the pages: install Node.js 26 from https://nodejs.org" >&2; exit 1; }
	cd internal/report/web && npm ci --silent --prefer-offline
	@touch $@

web: $(WEB) ## bundle internal/report/web/src into dist; needs Node.js
	cd internal/report/web && rm -rf dist && node build.mjs
