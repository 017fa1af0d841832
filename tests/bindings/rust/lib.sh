# What the scripts for Rust share; sourced by them.
# shellcheck shell=bash
set -euo pipefail
ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
HERE=$ROOT/tests/bindings/rust
# shellcheck source=scripts/lib.sh
. "$ROOT/scripts/lib.sh"

skip() { echo "SKIPPED: $1" && exit 77; } # REASON

needs() { "$@" --version > /dev/null 2>&1 || skip "$* is not installed"; } # COMMAND...

needs_rust() {
    local oldest found reason
    needs cargo
    oldest=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' "$ROOT/bindings/rust/Cargo.toml")
    found=$(rustc -vV | sed -n 's/^release: //p')
    reason=$(is_new_enough Rust "$found" "$oldest") || skip "$reason"
}

fetch_crates() {
    cargo fetch --quiet --offline 2> /dev/null && return
    cargo metadata --no-deps --format-version 1 > /dev/null # a wrong manifest is no reason to skip
    cargo fetch --quiet || skip "Cargo could not fetch the crates that the tests need"
}

guide_block() { # LANGUAGE NUMBER: prints that block of the guide
    awk -v fence="\`\`\`$1" -v wanted="$2" '
        /^```/ { inside = $0 == fence && ++count == wanted; next }
        inside' "$ROOT/docs/guides/rust.md"
}

# An unchanged file keeps its time, so that Cargo does not compile it again.
update() { [ -f "$1" ] && [ "$(cat "$1")" = "$2" ] || printf '%s\n' "$2" > "$1"; } # FILE TEXT
link() { [ "$(readlink "$2")" = "$1" ] || ln -sfn "$1" "$2"; }                     # TARGET NAME

write_workspace() {
    local number=1 text
    mkdir -p examples
    update Cargo.toml "$(cat "$HERE/workspace.toml")"
    link "$ROOT/bindings/rust" client
    link "$HERE" tests
    link "$ROOT/bench/languages/rust" bench
    while text=$(guide_block rust $number) && [ -n "$text" ]; do update examples/guide_$((number++)).rs "$text"; done
    while [ -e examples/guide_$number.rs ]; do rm examples/guide_$((number++)).rs; done
}

# Changes into the workspace. PROGRAMS is then the folder of Cargo's profiles, and RUN starts a program in it.
prepare() { # BUILD [VARIANT]
    needs_rust
    BUILD=$(realpath -m "$1")
    mkdir -p "$BUILD/bindings/rust"
    cd "$BUILD/bindings/rust"
    (flock 9 && write_workspace) 9> workspace.lock
    fetch_crates
    HOST=$(rustc -vV | sed -n 's/^host: //p')
    export CARGO_TARGET_DIR=$PWD/target CONCLAVE_LIB_DIR=$BUILD/client
    unset CARGO_BUILD_TARGET
    PROGRAMS=$CARGO_TARGET_DIR FEATURES='' RUN=(env "LD_LIBRARY_PATH=$BUILD/client")
    case ${2:-} in
        '') ! grep -qs libasan "$BUILD/client/libconclave.so" || preload_asan ;;
        asan) compile_c_with_asan ;;
        *) die "there is no variant '$2': use asan, or none" ;;
    esac
}

# shellcheck disable=SC2034 # own.sh reads it
preload_asan() { RUN+=("LD_PRELOAD=$(cc -print-file-name=libasan.so)") && FEATURES=asan; }

# build.rs compiles the C sources. With an explicit target, it is not sanitized itself.
compile_c_with_asan() {
    unset CONCLAVE_LIB_DIR
    export CARGO_TARGET_DIR=$PWD/target-asan CARGO_BUILD_TARGET=$HOST RUSTFLAGS=-Clink-arg=-lasan
    export RUSTDOCFLAGS=$RUSTFLAGS CFLAGS='-fsanitize=address -fno-omit-frame-pointer -g1'
    # shellcheck disable=SC2034 # the callers read it
    PROGRAMS=$CARGO_TARGET_DIR/$HOST
    preload_asan
}

print_command() { printf '%q ' "${RUN[@]}" && printf '%q\n' "$1"; } # PROGRAM
