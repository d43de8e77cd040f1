#!/usr/bin/env bash
# Known vulnerabilities in code that this module reaches. Without the vulnerability database nothing can be said, and
# that is what is said; a finding fails.
set -euo pipefail
cd "$(dirname "$0")/.."

version=1.11.0
folder=$PWD/bin/tools

# Built, not `go run`: that turns every exit code into 1, and 3 means findings.
GOBIN=$folder go install "golang.org/x/vuln/cmd/govulncheck@v$version"

# It tells when its database was updated only where the database answered.
if ! "$folder/govulncheck" -version 2>/dev/null | grep -q '^DB updated:'; then
	echo "govulncheck: skipped, the vulnerability database cannot be reached"
	exit 0
fi
exec "$folder/govulncheck" ./...
