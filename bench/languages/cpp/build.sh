#!/usr/bin/env bash
# build.sh BUILD: builds the speed program of the C++ client, and prints the command that runs it.
# shellcheck source=tests/bindings/cpp/lib.sh
. "$(dirname "$0")/../../../tests/bindings/cpp/lib.sh"
prepare "$1" optimized
program speed "$ROOT/bench/languages/cpp/speed.cpp"
printf '%q\n' "$OUT/speed"
