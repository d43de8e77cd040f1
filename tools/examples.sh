#!/usr/bin/env bash
# Builds or lints the framework examples in a copy, so that the checkout stays clean.
#
#   examples.sh build NAME...   a directory of examples, except the inventory ones; one that has not changed is not built again
#   examples.sh lint COMMAND... ruff and mypy, tsc and oxlint, javac -Xlint, and for Go the command
#
# The copy is in SPILLWAY_TEST_EXAMPLES, by default bin/frameworks. Run their profiles from there, with its venv/bin on PATH.
set -euo pipefail
cd "$(dirname "$0")/.."
copy=${SPILLWAY_TEST_EXAMPLES:-$PWD/bin/frameworks}

# The host's pip fills the virtual environment, so Debian's python3-venv is not needed.
pip_install() {
	[ -x "$copy/venv/bin/python" ] || python3 -m venv --without-pip "$copy/venv"
	python3 -m pip --python "$copy/venv/bin/python" install --quiet --disable-pip-version-check "$@"
}

# sources lists the files of an example, without what a build in the checkout has left.
sources() {
	find "examples/$1" \( -name node_modules -o -name target -o -name dist -o -name __pycache__ -o -name inventory \) -prune -o -type f -print | sort
}

build() (
	mkdir -p "$copy"
	exec 9>"$copy/$1.lock" # in .ci/run, the linters and the tests build at the same time
	flock 9
	sum=$(sources "$1" | xargs cksum)
	[ "$sum" != "$(cat "$copy/$1.built" 2>/dev/null)" ] || exit 0
	rm -rf "$copy/examples/$1" "$copy/$1.built"
	sources "$1" | tar -cf - -T - | tar -xf - -C "$copy"
	cd "$copy/examples/$1"
	case $1 in
	spring | spring-kafka) mvn --quiet --batch-mode -Dmaven.test.skip package ;;
	celery | dramatiq) pip_install -r requirements.txt ;;
	nestjs) npm ci --silent --prefer-offline && npm run --silent build ;;
	watermill | jetstream | sqs) CGO_ENABLED=0 go build -buildvcs=false . ;;
	*) false ;;
	esac || { echo "examples/$1 could not be built" >&2; exit 1; }
	echo "$sum" >"$copy/$1.built"
)

lint() {
	build celery
	build dramatiq
	pip_install ruff==0.17.9 mypy==2.5.0
	"$copy/venv/bin/ruff" check --quiet --no-cache examples
	"$copy/venv/bin/ruff" format --quiet --no-cache --diff examples/{celery,dramatiq}
	"$copy/venv/bin/mypy" --no-error-summary --config-file examples/pyproject.toml --cache-dir "$copy/mypy" examples/{celery,dramatiq}/*.py
	build nestjs
	npm run --silent --prefix "$copy/examples/nestjs" lint
	build spring
	build spring-kafka
	# A program of its own may print and exit.
	for name in watermill jetstream sqs shop; do
		(cd "examples/$name" && "$@" --disable forbidigo)
	done
}

case ${1:-} in
build)
	for name in "${@:2}"; do
		build "$name"
	done
	;;
lint) lint "${@:2}" ;;
*)
	echo "usage: $0 build NAME... | lint COMMAND..." >&2
	exit 2
	;;
esac
