#!/usr/bin/env bash
# Every test, N times in a row, the first BUSY times under tools/disturb: what passes only on a quiet machine shows here.
# DISTURB has its flags, by default two busy loops. The number of the run is its seed.
# It ends at the first failure. With SHORT=1 it runs the tests of `make test` only.
set -euo pipefail
cd "$(dirname "$0")/.."
DISTURB=${DISTURB:--loops 2}
. tools/disturb.sh

tier=all
[ -z "${SHORT:-}" ] || tier=short

for run in $(seq "${N:-10}"); do
	kind=quiet
	command=(tools/test.sh "$tier")
	if [ "$run" -le "${BUSY:-5}" ]; then
		kind=disturbed
		command=(disturbed -seed "$run" "${command[@]}")
	fi
	began=$SECONDS code=0
	"${command[@]}" >"${TMPDIR:-/tmp}/test-again.log" 2>&1 </dev/null || code=$?
	echo "run $run, $kind: exit $code after $((SECONDS - began)) s"
	if [ "$code" -ne 0 ]; then
		grep -E -- '--- FAIL|_test\.go:[0-9]+:|^FAIL' "${TMPDIR:-/tmp}/test-again.log" | head -20 || true
		exit "$code"
	fi
done
