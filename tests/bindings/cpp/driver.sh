#!/usr/bin/env bash
# driver.sh BUILD [asan]: builds the driver of the C++ client, and prints the command that runs it.
# shellcheck source=tests/bindings/cpp/lib.sh
. "$(dirname "$0")/lib.sh"
prepare "$@"
program driver "$HERE/driver.cpp" -ljansson
printf '%q\n' "$OUT/driver"
