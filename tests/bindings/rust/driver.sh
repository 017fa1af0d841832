#!/usr/bin/env bash
# driver.sh BUILD [asan]: builds the driver of the Rust client, and prints the command that runs it.
# shellcheck source=tests/bindings/rust/lib.sh
. "$(dirname "$0")/lib.sh"
prepare "$@"
cargo build --quiet --bin driver
# The driver exits with open clients. A secure one keeps pointers in mapped pages, which the leak checker doesn't read.
# own.sh checks for leaks.
RUN+=(LSAN_OPTIONS=detect_leaks=0)
print_command "$PROGRAMS/debug/driver"
