#!/usr/bin/env bash
# tools/jars.sh: asks Maven for the jars of Kafka and ElasticMQ, and writes their paths and checksums to internal/stack/jars. For another version, change it
# here, in internal/stack/maven.go and in compose.yml.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/pom.sh

repository=$HOME/.m2/repository
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

# list SERVICE GROUP:ARTIFACT:VERSION...
list() {
	local service=$1 paths
	shift
	pom "$@" >"$folder/pom.xml"
	mvn --quiet --batch-mode --file "$folder/pom.xml" -Dmaven.repo.local="$repository" dependency:build-classpath \
		-DincludeScope=runtime -Dmdep.outputFile="$folder/paths"
	mapfile -t paths < <(tr : '\n' <"$folder/paths" | sed "s|^$repository/||" | LC_ALL=C sort)
	(cd "$repository" && sha256sum "${paths[@]}") >"internal/stack/jars/$service.sha256"
}

list kafka org.apache.kafka:kafka_2.13:4.4.0 org.apache.logging.log4j:log4j-slf4j-impl:2.25.5 # without the second Kafka logs nothing
list sqs org.elasticmq:elasticmq-server_2.13:1.7.1
