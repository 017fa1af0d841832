#!/usr/bin/env bash
# lint.sh: runs rustfmt, clippy and rustdoc for the Rust client, its tests, its speed program and the guide's examples.
# It shares the folder `build` with the tests, but needs nothing from Meson.
# shellcheck source=tests/bindings/rust/lib.sh
. "$(dirname "$0")/lib.sh"
needs cargo fmt
needs cargo clippy
prepare "$ROOT/build"
cargo fmt --all --check
cargo clippy --quiet --workspace --features dpdk --lib --bins --test own --examples -- --deny warnings
RUSTDOCFLAGS='--deny warnings' cargo doc --quiet --no-deps --package conclave-client --features dpdk
