#!/usr/bin/env bash
# Credentials in programs that are static, or that have another copy of OpenSSL. They work, or get a sentence.
#
#   tests/cluster/programs.sh BUILD load|link      link: builds the library again, with -Dopenssl=link
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEALED=1 CLUSTER_NODES=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$1" udp
library=$BIN/client guest=$CLUSTER_DIR/guest
link() { expect 0 cc tests/cluster/guest.c -Iinclude -o "$guest" "$@" -pthread; }
link_shared() { link -L"$library" -lconclave -rdynamic "$@"; }
run() { in_net env CONCLAVE_ENDPOINTS="$ENDPOINTS" LD_LIBRARY_PATH="$library" "$@"; }
works() { expect 0 run "$@"; }
is_rejected() { ends_with 3 "$1.*-Dopenssl=link" run "${@:2}" || die "no refusal: $(cat "$CLUSTER_DIR/said")"; }
libssl=$(realpath "$(pkg-config --variable libdir libssl)/libssl.so")

if [ "$2" = link ]; then
    library=$CLUSTER_DIR/build/client
    expect 0 meson setup "$CLUSTER_DIR/build" -Dopenssl=link -Dserver=disabled -Doptimization=0 -Ddebug=false
    expect 0 ninja -C "$CLUSTER_DIR/build"
    headline "the copy is hidden"
    others=$({ nm -g --defined-only "$library/libconclave.a" && nm -D --defined-only "$library"/{libconclave.so,../python/_conclave.so}; } |
        awk 'NF == 3 && tolower($3) !~ /^conclave_/')
    [ -z "$others" ] || die "the library exports $others"
    headline "a static program, also with an OpenSSL of its own"
    link -static "$library/libconclave.a"
    works "$guest"
    link -static -Wl,-u,SSL_new -lssl -lcrypto "$library/libconclave.a"
    works "$guest"
    headline "a program that exports another library, and has loaded the system's"
    link_shared -DFOREIGN
    works "$guest" "$libssl"
    cluster_test_end
    exit
fi

headline "a static program"
link -static "$library/libconclave.a"
is_rejected "static program" "$guest"

headline "a program that exports a whole OpenSSL, as Node.js does"
link_shared -Wl,--whole-archive -l:libssl.a -l:libcrypto.a -Wl,--no-whole-archive
works "$guest"
works "$guest" "$libssl"

headline "a program that exports a part of OpenSSL, also with another malloc()"
link_shared -Wl,-u,PEM_read_bio -l:libcrypto.a
works "$guest"
works LD_PRELOAD="$(pkg-config --variable libdir jemalloc)/libjemalloc.so" "$guest"

headline "a program that exports another library with the same names"
link_shared -DFOREIGN
works "$guest"
is_rejected "another copy" "$guest" "$libssl"

if cc -fsanitize=address -x c -o /dev/null - <<< 'int main(void) {}' 2> /dev/null; then
    headline "programs with a sanitizer"
    link_shared -fsanitize=address -Wl,--no-as-needed -lcrypto
    works ASAN_OPTIONS=detect_leaks=0 "$guest"
    link_shared -fsanitize=address -DFOREIGN
    is_rejected "another copy" ASAN_OPTIONS=detect_leaks=0 "$guest"
fi
cluster_test_end
