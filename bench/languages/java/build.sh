#!/usr/bin/env bash
# build.sh BUILD: builds the speed program of the Java client, and prints the command that runs it.
. "$(dirname "$0")/../../../tests/bindings/java/lib.sh"
use_build "$1"
compile speed "$CLIENT" bench/languages/java
print_command "${JAVA[@]}" -cp "$CLIENT:$OUT/speed" Speed
