#!/usr/bin/env bash
# driver.sh BUILD: builds the driver of the Java client, and prints the command that runs it.
. "$(dirname "$0")/lib.sh"
gson=$(find_jar gson google-gson/gson) || skip "Gson is not installed (in Debian: libgoogle-gson-java)"
use_build "$@"
compile driver "$CLIENT:$gson" tests/bindings/java/driver
print_command "${JAVA[@]}" "${QUICK[@]}" -Xcheck:jni -Xmx256m -cp "$CLIENT:$OUT/driver:$gson" Driver
