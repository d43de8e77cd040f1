#!/usr/bin/env bash
# Prints the licences of everything that is inside the binary, with the notices that some of them ask for.
set -euo pipefail
cd "$(dirname "$0")/.."

part() {
	local name=$1
	shift
	printf '\n%s\n%s\n\n' "$name" "${name//?/=}"
	cat "$@"
}

# texts prints the name of each module inside, and a file with a licence or a notice: in the folder of a package that is used, or above it.
texts() {
	local -A inside=() # the module of each folder
	local packages module top folder file
	packages=$(go list -deps -f '{{$dir := .Dir}}{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}{{"\t"}}{{.Dir}}{{"\t"}}{{$dir}}{{end}}{{end}}' ./cmd/spillway)
	while IFS=$'\t' read -r module top folder; do
		while [ -n "$folder" ] && [ -z "${inside[$folder]:-}" ]; do
			inside[$folder]=$module
			[ "$folder" != "$top" ] || break
			folder=${folder%/*}
		done
	done <<<"$packages"
	find "${!inside[@]}" -maxdepth 1 -type f -size +0 \( -iname 'LICEN[CS]E*' -o -iname 'COPYING*' -o -iname 'NOTICE*' \) ! -name '*.go' -printf '%H\t%p\n' |
		while IFS=$'\t' read -r folder file; do printf '%s\t%s\n' "${inside[$folder]}" "$file"; done | LC_ALL=C sort -u
}

echo "spillway has the Apache License 2.0, which is the first text below. It holds the parts that are named after it, each with its own licence."
part spillway LICENSE
part "The Go runtime and standard library, $(go env GOVERSION)" "$(go env GOROOT)/LICENSE"
part "uPlot, in the pages" internal/report/web/dist/LICENSE.uPlot
texts | while IFS=$'\t' read -r module file; do
	part "$module, $(basename "$file")" "$file"
done
