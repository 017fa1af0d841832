#!/usr/bin/env bash
# build.sh BUILD: builds the speed program of the Java client, and prints the command that runs it.
. "$(dirname "$0")/../../../tests/conformance/java/lib.sh"
use_build "$1"
compile speed "$CLIENT" bench/languages/java
# With -Xbatch, the program waits for the JIT, so it is warm after its first rounds even on a busy machine.
print_command "${JAVA[@]}" -Xbatch -cp "$CLIENT:$OUT/speed" Speed
