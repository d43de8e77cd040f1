#!/usr/bin/env bash
# Builds a directory of services, or an inventory example, unless it has not changed: build.sh NAME DIRECTORY
set -euo pipefail
cd "$(dirname "$0")"
examples=../../../../examples
export CGO_ENABLED=0
mkdir -p "$2"
case $1 in
styles) exec go build -buildvcs=false -ldflags=-w -o "$2/$1" ./styles ;;
inventory) exec go build -C "$examples/$1" -buildvcs=false -o "$2/$1" ;;
inventory-python) cp "$examples/$1/inventory.py" "$2" && exec ./build.sh python "$2" ;;
esac

copy=$2/$1
sum=$(find "$1" -type f | sort | xargs cksum)
[ "$sum" != "$(cat "$copy/built" 2>/dev/null)" ] || exit 0
rm -rf "$copy"
cp -R "$1" "$copy"
cd "$copy"
case $1 in
python) python3 -m pip install --quiet --disable-pip-version-check --no-compile --target . -r requirements.txt ;;
java) mvn --quiet --batch-mode compile dependency:copy-dependencies ;;
node)
	npm install --silent --prefer-offline --ignore-scripts --no-audit --no-fund --before=2027-01-08 # the date pins the indirect dependencies
	# Prisma would report its use, and download its program for migrations, which generate does not run.
	CHECKPOINT_DISABLE=1 PRISMA_SCHEMA_ENGINE_BINARY=$(type -P false) node_modules/.bin/prisma generate --no-hints
	;;
esac
echo "$sum" >built
