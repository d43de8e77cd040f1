#!/usr/bin/env bash
# Runs every linter, each at a pinned version. One failure does not hide another. With a directory, it only lints that Go module.
set -euo pipefail
cd "$(dirname "$0")/.."

golangci=(go run github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0 run ./...)
if [ $# -gt 0 ]; then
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
tools/lint-action.sh || failed=1
tools/examples.sh lint "${golangci[@]}" || failed=1
exit "$failed"
