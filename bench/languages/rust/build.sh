#!/usr/bin/env bash
# build.sh BUILD: builds the speed program of the Rust client, and prints the command that runs it.
# shellcheck source=tests/bindings/rust/lib.sh
. "$(dirname "$0")/../../../tests/bindings/rust/lib.sh"
prepare "$1"
cargo build --quiet --release --bin speed
print_command "$PROGRAMS/release/speed"
