#!/usr/bin/env bash
# Tests `--source host` with the servers of environment.yml, in a temporary conda environment.
set -euo pipefail
cd "$(dirname "$0")/.."

if ! command -v micromamba >/dev/null; then
	echo "skipped: the test of environment.yml, since micromamba is not on PATH"
	exit
fi

umask 022 # the servers of root run as nobody
work=$(mktemp -d)
chmod 755 "$work"
export MAMBA_ROOT_PREFIX=$work/mamba
stack() { env -i PATH="$work/servers/bin:/usr/bin:/bin" XDG_CACHE_HOME="$work/cache" bin/spillway stack "$@"; }
trap 'stack down >/dev/null 2>&1 || true; micromamba env remove --yes --prefix "$work/servers" >/dev/null 2>&1 || true; rm -rf "$work"' EXIT # conda keeps a list of them
micromamba create --yes --prefix "$work/servers" --file environment.yml >"$work/log" 2>&1 ||
	{ tail "$work/log" >&2; exit 1; }

spillway() { env -i PATH="$work/servers/bin:/usr/bin:/bin" XDG_CACHE_HOME="$work/cache" bin/spillway "$@" --source host 2>&1 | tee "$work/output"; }
expect() { grep -qF -- "$1" "$work/output" || { echo "FAIL: the output lacks: $1" >&2; exit 1; }; }
pinned() { sed -n "s/^  - $1=//p" environment.yml; }

spillway doctor | grep -E '^[a-z]+ +servers:' # freezes, kills and restarts the servers
grep -qE '^ok +faults: broker.kill' "$work/output" || { cat "$work/output"; exit 1; }

spillway run steady --rate 100 -z 3s --set expect.busy_machine=true --out "$work/run" | grep -E '^(PASS|FAIL|INVALID|warning|spillway:)'
expect "rabbitmq $(pinned rabbitmq-server)"
expect "postgres $(pinned postgresql)"
expect "warning: RabbitMQ $(pinned rabbitmq-server) is older than 4.3"

# Before RabbitMQ 4.3, priorities hold back retries in their tier. The work queue stays empty, so most of that wait is retry_delay.
spillway run steady --rate 60 --duration 8s --busy-machine --out "$work/late" --set topology.tiers=[2s] \
	--set workers.fail.transient=0.3 --set retry.attempts=20 --set 'thresholds=[]' \
	--set 'load.classes=[{name: reset, share: 1, priority: 9}, {name: bulk, share: 5, priority: 1}]'
jq -e 'any(.findings[]; .code == "late-retries") and .stages_seconds.retry_delay > 4 * .stages_seconds.ready' "$work/late/result.json" >/dev/null ||
	{ echo "FAIL: late retries were not reported as such" >&2; exit 1; }

# Before RabbitMQ 4.3, reading a quorum queue counts towards its delivery limit.
stack up --detach --source host --services rabbitmq,postgres >"$work/log" 2>&1 || { tail "$work/log" >&2; exit 1; }
eval "$(stack env --prefix SPILLWAY_TEST_)"
SPILLWAY_TEST_EXECUTABLE=$PWD/bin/spillway go test -tags servers,all -vet=off -count=1 ./internal/e2e \
	-run '^TestRedrive_(losesNoMessage|phaseAppliesParkedMessages|movesSelectedMessages)$'

[ ! -e "$work/cache/spillway/root" ] || { echo "FAIL: servers were installed" >&2; exit 1; }
echo "ok: --source host with environment.yml"
