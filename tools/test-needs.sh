#!/usr/bin/env bash
# Checks for the tools that tests beyond `make test` need, and names all missing ones in one message. It installs nothing.
#
#   test-needs.sh              all that `make test-all` needs
#   test-needs.sh TOOL...      only these
#   test-needs.sh --packages   prints the Debian packages of the missing ones, and succeeds
set -euo pipefail

list=no
if [ "${1:-}" = --packages ]; then
	list=yes
	shift
fi
wanted=" $* "
problems=()
packages=()

# check TOOL PURPOSE PACKAGES COMMAND... records a tool as missing if the command fails.
check() {
	[[ $wanted = "  " || $wanted = *" $1 "* ]] || return 0
	"${@:4}" >/dev/null 2>&1 </dev/null && return
	problems+=("  $1: $2")
	[ -z "$3" ] || packages+=("$3")
}

# has_compiler checks for the headers of the C library, too.
has_compiler() {
	echo '#include <stdlib.h>' | $(go env CC) -E -
}

# is_at_least VERSION COMMAND... compares the first version that a command prints.
is_at_least() {
	local found
	found=$("${@:2}" 2>&1 | grep -Eo '[0-9]+(\.[0-9]+)*' | head -n 1) || true
	[ -n "$found" ] && printf '%s\n' "$1" "$found" | sort --version-sort --check=quiet
}

has_node() {
	command -v npm && is_at_least 26 node --version
}

has_python() {
	python3 -m pip --version && is_at_least 3.15 python3 --version
}

# Debian's packages of Node.js, Python, Maven and the JDK may be too old, so none is named.
check gcc "for the race detector" "gcc libc6-dev" has_compiler
check chromium "for the tests of pages" "chromium fonts-dejavu-core" command -v chromium
check npm "Node.js 26, for the bundle of the pages, the schema of the dashboards and the NestJS example" "" has_node
check pip "with Python 3.15, for the example services in Python" "" has_python
check git "for gate --base and the example workflows" git command -v git
check curl "for the GitHub Action" curl command -v curl
check jq "for the GitHub Action" jq command -v jq
check mvn "Maven 3.10, to download Kafka and the SQS server, and to build the Spring examples" "" is_at_least 3.10 mvn --batch-mode --version
check javac "JDK 25, for the Spring examples" "" is_at_least 25 javac --version
check micromamba "for the servers of environment.yml; Debian has no package: see https://mamba.readthedocs.io" "" command -v micromamba

if [ "$list" = yes ]; then
	echo "${packages[*]}"
elif [ ${#problems[@]} -gt 0 ]; then
	printf '%s\n' "These tests need tools that are missing:" "${problems[@]}" >&2
	[ ${#packages[@]} -eq 0 ] || echo "On Debian, as root: apt-get install --no-install-recommends ${packages[*]}" >&2
	echo "make test needs none of them." >&2
	exit 1
fi
