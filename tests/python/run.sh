#!/usr/bin/env bash
# run.sh BUILD: builds the wheel, installs it into a new virtual environment, and tests it there.
set -euo pipefail
source=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
/usr/bin/python3 -m venv "$work/venv"
"$work/venv/bin/pip" install --quiet --no-index "$("$source/scripts/wheel" "$work" "$1")"
# Python ignores SIGINT if its parent does, and one test needs it.
CONCLAVE_CLI=$1/client/conclave env --default-signal=INT "$work/venv/bin/python" -B "$source/tests/python/test_package.py"
