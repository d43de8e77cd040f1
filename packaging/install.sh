#!/usr/bin/env bash
# Installs bin/spillway with its manual pages, shell completion, documentation and examples below PREFIX (/usr/local), all of it in DESTDIR where that is given.
# `install.sh remove` takes them away again. It builds nothing, so that root needs no Go.
set -euo pipefail
cd "$(dirname "$0")/.."

to=${DESTDIR:-}${PREFIX:-/usr/local}
man=$to/share/man/man1
bash=$to/share/bash-completion/completions/spillway
zsh=$to/share/zsh/site-functions/_spillway
fish=$to/share/fish/vendor_completions.d/spillway.fish
docs=$to/share/doc/spillway
manual=(README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md METRICS.md LICENSE environment.yml docs examples deploy profiles
	docker-compose.yml internal/stack/compose internal/stack/debian/keys/README.md loadgen/README.md workers/README.md grafana/dashboards grafana/provisioning results/README.md results/baselines)

rm -f "$to/bin/spillway" "$man"/spillway.1 "$man"/spillway-*.1 "$bash" "$zsh" "$fish" "$docs/copyright" # an older version may have had more pages
for name in "${manual[@]}"; do
	rm -rf "${docs:?}/$name"
done
if [ "${1:-}" = remove ]; then
	exit
fi

if [ ! -x bin/spillway ]; then
	echo "there is no bin/spillway yet: run \`make build\` first" >&2
	exit 1
fi
umask 022
mkdir -p "$to/bin" "$man" "$(dirname "$bash")" "$(dirname "$zsh")" "$(dirname "$fish")"
install -m 755 bin/spillway "$to/bin/spillway"
bin/spillway man "$man"
bin/spillway completion bash >"$bash"
bin/spillway completion zsh >"$zsh"
bin/spillway completion fish >"$fish"

# Of Go files only those of the examples, and nothing that was built there. Modes do not depend on the umask of the checkout.
built=(-name node_modules -o -name target -o -name dist -o -name __pycache__ -o -type f -path 'examples/*/inventory')
find "${manual[@]}" \( "${built[@]}" \) -prune -o -type f \( ! -name '*.go' -o -path 'examples/*' \) -print | while IFS= read -r file; do
	[ -d "$docs/$(dirname "$file")" ] || mkdir -p "$docs/$(dirname "$file")"
	if [ -x "$file" ]; then mode=755; else mode=644; fi
	install -m "$mode" "$file" "$docs/$file"
done
