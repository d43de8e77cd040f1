#!/usr/bin/env bash
# Says at once what this machine lacks, and what to type, for a build. What servers need is checked by `spillway stack setup`.
set -euo pipefail

# Go 1.21 was the first that fetches the version which go.mod asks for. Older ones do not understand that file.
oldest=21

# The package golang-go of Debian 12 is Go 1.19, and that of Ubuntu 22.04 is 1.18.
lacking() {
	printf '%s\n' "$1 spillway needs Go 1.$oldest or later, which downloads the version in go.mod. Install it from https://go.dev/dl/, or as root:" \
		"  Debian 12:" \
		"    echo 'deb http://deb.debian.org/debian bookworm-backports main' >/etc/apt/sources.list.d/bookworm-backports.list" \
		"    apt update && apt install -t bookworm-backports golang-go" \
		"  Debian 13, Ubuntu 24.04 and later:" \
		"    apt install golang-go" >&2
	exit 1
}

command -v go >/dev/null || lacking "Go is missing."
version=$(GOTOOLCHAIN=local go version) # "go version go1.27.5 linux/amd64"
if [[ $version =~ go1\.([0-9]+) ]] && [ "${BASH_REMATCH[1]}" -lt "$oldest" ]; then
	lacking "This Go is too old: ${version#go version }."
fi
