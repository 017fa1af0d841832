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
# The compiled modules stay in that folder, and halve the time of a start. Threads get no memory of their own, which
# fill_heap could not reach.
printf '%q ' env -u PYTHONDONTWRITEBYTECODE "PYTHONPATH=$folder" \
    GLIBC_TUNABLES=glibc.malloc.arena_max=1:glibc.malloc.tcache_count=0 python3 "$here/driver.py"
echo
