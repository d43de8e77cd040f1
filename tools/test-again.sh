#!/usr/bin/env bash
# Every test, N times in a row, the first BUSY times while two loops keep the processors busy: what passes only on a quiet machine shows here.
# It ends at the first failure. With SHORT=1 it runs the tests of `make test` only.
set -euo pipefail
cd "$(dirname "$0")/.."

tier=all
[ -z "${SHORT:-}" ] || tier=short

loops=()
quiet() {
	[ ${#loops[@]} -eq 0 ] || kill "${loops[@]}" 2>/dev/null || true
	loops=()
}
trap quiet EXIT

for run in $(seq "${N:-10}"); do
	kind=quiet
	if [ "$run" -le "${BUSY:-5}" ]; then
		kind=busy
		for _ in 1 2; do
			while :; do :; done &
			loops+=($!)
		done
	fi
	began=$SECONDS code=0
	tools/test.sh "$tier" >"${TMPDIR:-/tmp}/test-again.log" 2>&1 </dev/null || code=$?
	quiet
	echo "run $run, $kind: exit $code after $((SECONDS - began)) s"
	if [ "$code" -ne 0 ]; then
		grep -E -- '--- FAIL|_test\.go:[0-9]+:|^FAIL' "${TMPDIR:-/tmp}/test-again.log" | head -20 || true
		exit "$code"
	fi
done
