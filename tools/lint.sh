#!/usr/bin/env bash
# Runs every linter, each at a pinned version. One failure does not hide another. With a directory, it only lints that Go module.
# With --download, it only fetches the linters that are written in Go.
set -euo pipefail
cd "$(dirname "$0")/.."

# `go run` with a version asks the proxy about the module each time. The module cache can answer that without the network.
GOPROXY="file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"
export GOPROXY

golangci=(go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0 run ./...)
actionlint=(go run github.com/rhysd/actionlint/cmd/actionlint@v1.7.12)
if [ "${1:-}" = --download ]; then
	for linter in "${golangci[2]}" "${actionlint[2]}"; do
		plan=$(go run -n "$linter" 2>&1) || { tail -n 5 <<<"$plan" >&2 && exit 1; }
	done
	exit
elif [ $# -gt 0 ]; then
	cd "$1"
	exec "${golangci[@]}"
fi

failed=0
for module in . grafana/generator; do
	(cd "$module" && "${golangci[@]}") || failed=1
	go mod tidy -C "$module" -diff || failed=1
done

unformatted=$(gofmt -l cmd docs grafana internal loadgen packaging profiles tools workers)
[ -z "$unformatted" ] || { printf 'not formatted (make fmt):\n%s\n' "$unformatted" && failed=1; }

# golangci-lint sees every tag, and `make test` has servers. This finds a test without a tag that needs a tagged file.
go vet ./... || failed=1

tools/hadolint.sh || failed=1
tools/lint-action.sh "${actionlint[@]}" || failed=1
tools/examples.sh lint "${golangci[@]}" || failed=1
exit "$failed"
