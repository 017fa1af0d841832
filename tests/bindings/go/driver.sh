#!/usr/bin/env bash
# driver.sh BUILD [race]: builds the driver of the Go client, and prints the command that runs it.
. "$(dirname "$0")/lib.sh"
use_build "$@"
go_alone build -o "$OUT/driver" ./tests/bindings/go/driver
printf '%q\n' "$OUT/driver"
