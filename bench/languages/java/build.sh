#!/usr/bin/env bash
# build.sh BUILD: builds the speed program of the Java client, and prints the command that runs it.
. "$(dirname "$0")/../../../tests/bindings/java/lib.sh"
use_build "$1"
compile speed "$CLIENT" bench/languages/java
# With -Xbatch, the program waits for the JIT, so it is warm after its first rounds even on a busy machine. The heap is
# touched first, or the system would map a new page for every few dozen locks until the first collections are over.
print_command "${JAVA[@]}" -Xbatch -Xms64m -Xmx64m -XX:+AlwaysPreTouch -cp "$CLIENT:$OUT/speed" Speed
