#!/usr/bin/env bash
# install.sh BUILD: installs the Rust client from the last commit as its guide says, and runs the first example.
# It uses the cluster of CONCLAVE_ENDPOINTS and CONCLAVE_CREDENTIALS.
# shellcheck source=tests/conformance/rust/lib.sh
. "$(dirname "$0")/lib.sh"
needs_rust
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset CONCLAVE_LIB_DIR CARGO_TARGET_DIR
cd "$work"
cargo new --quiet --vcs none first
cd first
commands=$(guide_block sh 1)
bash -ec "${commands//URL/\"\$1\"}" install "file://$ROOT"
guide_block rust 1 > src/main.rs
cargo build 2>&1 | tee "$work/log"
! grep -i '^warning' "$work/log" || die "Cargo has warned"
! grep libconclave <<< "$(ldd target/debug/first)" || die "the program needs a shared library"
timeout 90 target/debug/first | tee "$work/output"
grep -q 'with token [1-9]' "$work/output" || die "the example did not get its lock"
