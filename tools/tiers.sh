#!/usr/bin/env bash
# Counts the tests in each tier, and compiles the sets of tags that no other step of .ci/run compiles: none, and servers,full.
set -euo pipefail
cd "$(dirname "$0")/.."
export CGO_ENABLED=0 # as `make build` does

tests=$(go run ./tools/tiers)
cut -f1 <<<"$tests" | sort | uniq -c

# compile TAGS HIGHER compiles the tests of the packages that have a file with a higher tag. The others are the same with all tags.
compile() {
	grep -rlE "^//go:build .*\b($2)\b" --include='*.go' --exclude-dir={.git,bin,node_modules,results,testdata} . | sed 's|/[^/]*$||' | sort -u |
		xargs go list -tags "$1" -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' |
		xargs go list -tags "$1" -test -export >/dev/null
}
compile '' 'servers|full|long|nightly'
compile servers,full 'long|nightly'
