#!/usr/bin/env bash
# driver.sh BUILD: puts the Python package together, and prints the command that runs its driver.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
build=$(realpath "$1")
folder=$build/bindings/python/driver
mkdir -p "$folder/conclave"
exec 9> "$folder/lock"
flock 9
for file in "$here"/../../../bindings/python/conclave/*.py "$build/python/_conclave.so"; do
    [ "$folder/conclave/${file##*/}" -ef "$file" ] || ln -sf "$file" "$folder/conclave"
done
# The compiled modules stay in that folder, and halve the time of a start.
printf '%q ' env -u PYTHONDONTWRITEBYTECODE "PYTHONPATH=$folder" /usr/bin/python3 "$here/driver.py"
echo
