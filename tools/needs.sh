#!/usr/bin/env bash
# Says at once what this machine lacks, and what to type, for a build. What servers need is checked by `spillway stack setup`.
set -euo pipefail

lacking() {
	printf '%s\n' "$@" >&2
	exit 1
}

# Go 1.21 was the first that fetches the version which go.mod asks for. Older ones do not understand that file.
oldest=21
command -v go >/dev/null || lacking "Go is missing. Install it from https://go.dev/dl/, or with: apt install golang-go"
version=$(GOTOOLCHAIN=local go version) # "go version go1.26.8 linux/amd64"
if [[ $version =~ go1\.([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -lt "$oldest" ]; then
	lacking "This Go is too old: ${version#go version }. spillway needs Go 1.$oldest or later: install it from https://go.dev/dl/"
fi
