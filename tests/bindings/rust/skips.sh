#!/usr/bin/env bash
# The Rust tests are skipped with a compiler that is too old, and without their crates. It needs no Rust.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# shellcheck disable=SC2016 # the programs expand these
{
    printf '#!/bin/sh\necho "release: $RELEASE"\n' > "$work/rustc"
    printf '#!/bin/sh\n[ "$1" != fetch ]\n' > "$work/cargo"
}
chmod +x "$work/rustc" "$work/cargo"

is_skipped() { # RELEASE REASON
    local status=0 said
    said=$(RELEASE=$1 PATH=$work:$PATH bash "$(dirname "$0")/driver.sh" "$work/build" 2>&1) || status=$?
    [ $status = 77 ] && [[ $said == "SKIPPED: $2"* ]] && return
    echo "with Rust $1, expected status 77 and '$2', but got status $status and: $said"
    return 1
}

is_skipped 1.9.0 "Rust 1.9.0 is older than"
is_skipped 1.100.0 "Cargo could not fetch"
