#!/usr/bin/env bash
# build.sh BUILD: builds the speed program of the Go client, and prints the command that runs it.
. "$(dirname "$0")/../../../tests/bindings/go/lib.sh"
use_build "$1"
go_alone build -o "$OUT/speed" ./bench/languages/go
printf '%q\n' "$OUT/speed"
