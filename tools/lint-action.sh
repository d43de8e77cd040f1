#!/usr/bin/env bash
# Checks the example workflow with actionlint, which then also checks the metadata and the inputs of action.yml.
# The arguments are the command of actionlint. It does not read the steps of an action, so they are checked as the steps of a reusable workflow.
set -euo pipefail
cd "$(dirname "$0")/.."
project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
workflows=$project/.github/workflows
mkdir -p "$workflows" "$project/.git"
cp action.yml "$project"
sed 's|OWNER/spillway@COMMIT|./|' docs/gate-workflow.yml >"$workflows/example.yml"
{
	printf '%s\n' 'on:' '  workflow_call:' '    inputs:'
	sed -n '/^inputs:/,/^runs:/s/^  \([a-z-]*\):$/      \1: {type: string}/p' action.yml
	printf '%s\n' 'jobs:' '  action:' '    runs-on: ubuntu-24.04'
	sed -n '/^  steps:/,$s/^/  /p' action.yml
} >"$workflows/steps.yml"
"$@" "$workflows"/*.yml
