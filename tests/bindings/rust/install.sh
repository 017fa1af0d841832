#!/usr/bin/env bash
# install.sh BUILD: installs the Rust client from the last commit as its guide says, and runs the first example.
# Then it ships that example: from `vendor`, with OpenSSL, and static. It uses the cluster
# of CONCLAVE_ENDPOINTS and CONCLAVE_CREDENTIALS.
# shellcheck source=tests/bindings/rust/lib.sh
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
libraries=$(ldd target/debug/first)
! grep libconclave <<< "$libraries" || die "the program needs a shared library"
timeout 90 target/debug/first | tee "$work/output"
grep -q 'with token [1-9]' "$work/output" || die "the example did not get its lock"

mkdir .cargo
cargo vendor > "$work/config" && mv "$work/config" .cargo/config.toml
export CARGO_BUILD_TARGET RUSTFLAGS=-Ctarget-feature=+crt-static CFLAGS=-O0 # compiles sooner
CARGO_BUILD_TARGET=$(rustc -vV | sed -n 's/^host: //p')
CARGO_NET_OFFLINE=true bash -ec "$(guide_block sh 2)"
shipped=target/$CARGO_BUILD_TARGET/release/first
! readelf -d "$shipped" | grep NEEDED || die "the program is not static"
timeout 90 "$shipped" | grep 'with token [1-9]' || die "the static program did not get its lock"
