#!/usr/bin/env bash
# Builds the programs for arm64, and runs the unit tests of the pure layers under qemu-user.
. tests/systems/lib.sh

dpkg --add-architecture arm64
# With ipsec-mb for x86, whose header the cross compiler sees too.
# clang takes the linker and the start files from Debian's cross GCC, which is too old for the sources.
need build-essential "$CLANG" gcc-aarch64-linux-gnu meson ninja-build pkgconf pkgconf:arm64 qemu-user jq procps \
    libipsec-mb-dev lib{c6,dpdk,uring,jemalloc,inih,jansson,isal,xxhash,systemd,cmocka,edit,ssl,seccomp,microhttpd}-dev:arm64 \
    lib{glib2.0,event,nghttp2,llhttp,protobuf-c,lua5.1-0}-dev:arm64 zlib1g-dev:arm64 protobuf-c-compiler

build_targets="dataplane/conclaved client/conclave gateway/program/conclave-gateway client/libconclave.a python/_conclave.so
    $(echo tests/unit/{wire/unit_wire,raft/unit_raft,machine/unit_machine,security/unit_security,client/unit_engine})" \
    build_strictly=yes build build-arm64 --cross-file tests/systems/arm64.ini -Dbench=false -Ddebug=false

headline "the unit tests of the pure layers"
# The emulator does not show which pages a core dump leaves out, so security_dumps would find the keys in those.
mapfile -t tests < <(jq -r '.[] | select(any(.cmd[]; test("/unit_(wire|raft|machine|security|engine)$"))).name' \
    build-arm64/meson-info/intro-tests.json | grep -vx security_dumps)
[ ${#tests[@]} != 0 ] || die "no tests were found"
meson test -C build-arm64 --no-rebuild --print-errorlogs --timeout-multiplier 10 "${tests[@]}"

headline "the first example and a secure node"
BIN=$PWD/build-arm64/emulated
# An emulated program cannot start another one, so conclave-tools stands in for conclave.
for program in client/conclave dataplane/conclaved; do
    printf '#!/bin/sh\nexec qemu-aarch64 %s "$@"\n' "$PWD/build-arm64/${program/%conclave/conclave-tools}" |
        install -D /dev/stdin "$BIN/$program"
done
aarch64-linux-gnu-gcc -Iinclude -o "$BIN/example" examples/first_lock.c build-arm64/client/libconclave.a
start_node secure
prints_token qemu-aarch64 "$BIN/example"
say "passed"
