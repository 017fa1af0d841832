#!/usr/bin/env bash
# run.sh BUILD [TEST...]: builds the wheel, installs it into a new virtual environment, and tests it there.
set -euo pipefail
source=$(cd "$(dirname "$0")/../.." && pwd)
build=$(realpath "$1")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
/usr/bin/python3 -m venv --system-site-packages --without-pip "$work/venv" # with Debian's pip, gevent and eventlet
"$work/venv/bin/python" -m pip install --quiet --no-index --ignore-installed "$("$source/scripts/wheel" "$work" "$build")"
cd "$source/tests/python"
# Python ignores SIGINT if its parent does, and one test needs it.
CONCLAVE_CLI=$build/client/conclave env --default-signal=INT "$source/tests/own_network.sh" \
    "$work/venv/bin/python" -B -m unittest "${@:2}"
