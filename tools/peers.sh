#!/usr/bin/env bash
# Installs what `make lab STUDY=speed` compares spillway with, where it looks for it. What cannot be had is left out, here and there.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/pom.sh

to=$PWD/bin/peers
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$to"

# jars NAME GROUP:ARTIFACT:VERSION fills a folder with a program and all that it needs. It appears whole.
jars() {
	pom "$2" >"$work/pom.xml"
	mvn --quiet --batch-mode -Dstyle.color=never --file "$work/pom.xml" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$work/$1" || return
	rm -rf "${to:?}/$1"
	mv "$work/$1" "$to/$1"
}

# say WHAT COMMAND... installs it, and tells how that went.
say() {
	local what=$1
	shift
	if "$@"; then echo "installed: $what"; else echo "left out: $what"; fi
}

say "nats bench" env GOBIN="$to" go install github.com/nats-io/natscli/nats@v0.5.1
if command -v java >/dev/null && command -v mvn >/dev/null; then
	say PerfTest jars perf-test com.rabbitmq:perf-test:2.22.1
	say kafka-producer-perf-test jars kafka org.apache.kafka:kafka-tools:4.4.0
else
	echo "left out: PerfTest and kafka-producer-perf-test, which need Java and Maven (apt install default-jre-headless maven)"
fi
