#!/usr/bin/env bash
# This tree against another revision of it: both are built, run the profile `gate` in turn on the same servers, and the gate decides, with
# its exit codes, also by spillway's own CPU time and allocations.
# FROM names the revision (where this branch left main), PAIRS how many runs of each there are at most (15); it ends as soon as more
# would hardly change the answer.
# Arguments go to every run.
set -euo pipefail
cd "$(dirname "$0")/.."
. tools/stack.sh

from=$(git rev-parse --verify --quiet "${FROM:-$(git merge-base HEAD main)}^{commit}") || { echo "FROM=${FROM:-}: no such revision" >&2; exit 2; }
runs=results/builds-$(date -u +%Y%m%dt%H%M%S)
work=$(mktemp -d)
finish() {
	stack_down
	git worktree remove --force "$work/tree" 2>/dev/null || true
	rm -rf "$work"
}
trap finish EXIT

git worktree add --quiet --detach "$work/tree" "$from"
(cd "$work/tree" && go build -o "$work/before" ./cmd/spillway)
go build -o "$work/after" ./cmd/spillway

stack_up
addresses=$(bin/spillway stack env)
eval "$addresses"

# The lock that gates take too: runs that are held against each other must not share a machine. Servers that outlive this script would
# keep it, so they are up by now.
lock=${TMPDIR:-/tmp}/spillway-machine.lock
[ -e "$lock" ] || install -m 644 /dev/null "$lock"
exec 9<"$lock" # it may be another user's
flock --nonblock 9 || { echo "waiting: another comparison is running on this machine" && flock 9; }

# once SIDE PAIR ARGUMENTS... makes one run, and again when its measurement is invalid. What else it found is for the gate to judge.
once() {
	local side=$1 dir=$runs/$1/$(printf '%02d' "$2") code
	shift 2
	for _ in 1 2; do
		code=0
		"$work/$side" run profiles/gate.yaml --quiet -o "$dir" "$@" >"$work/said" 2>&1 || code=$?
		[ "$code" -eq 5 ] || break
	done
	[ -f "$dir/result.json" ] || { cat "$work/said" >&2; exit "$code"; }
}

# decided asks the gate whether the pairs so far are enough.
decided() {
	local code=0
	bin/spillway gate --own-cost --against "$runs/before" --results "$runs/after" --more-to-come >/dev/null 2>&1 || code=$?
	[ "$code" -ne 5 ]
}

pairs=${PAIRS:-15}
for ((pair = 1; pair <= pairs; pair++)); do
	echo "pair $pair of at most $pairs"
	order=(before after)
	((pair % 2)) || order=(after before)
	for side in "${order[@]}"; do
		once "$side" "$pair" "$@"
	done
	! decided || break
done

echo
bin/spillway gate --own-cost --against "$runs/before" --results "$runs/after"
