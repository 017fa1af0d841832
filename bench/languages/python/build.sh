#!/usr/bin/env bash
# build.sh BUILD: puts the Python package together, and prints the command that runs its speed program.
set -euo pipefail
root=$(cd "$(dirname "$0")/../../.." && pwd)
folder=$(realpath "$1")/bindings/python/speed
rm -rf "$folder" && mkdir -p "$folder/conclave"
ln -s "$root"/bindings/python/conclave/*.py "$(realpath -e "$1/python/_conclave.so")" "$folder/conclave"
printf '%q ' env "PYTHONPATH=$folder" python3 -B "$root/bench/languages/python/with_conclave.py"
