#!/usr/bin/env bash
# driver.sh BUILD [asan]: builds the driver of the Rust client, and prints the command that runs it.
# shellcheck source=tests/conformance/rust/lib.sh
. "$(dirname "$0")/lib.sh"
prepare "$@"
cargo build --quiet --bin driver
print_command "$PROGRAMS/debug/driver"
