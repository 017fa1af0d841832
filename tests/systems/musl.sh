#!/usr/bin/env bash
# The library with musl, as on Alpine: its unit tests against real nodes, which use glibc. Debian has no libraries for
# musl. So cmocka is compiled from Debian's source, and the code for secure clusters is only compiled.
. tests/systems/lib.sh
prefix=/opt/musl
export REALGCC=gcc # musl-gcc would call Debian's

install_cmocka() (
    cd "$(mktemp -d)"
    sed 's/^deb /deb-src /' /etc/apt/sources.list > /etc/apt/sources.list.d/sources.list
    apt-get update -qq
    apt-get source -qq cmocka
    CC=musl-gcc cmake -S cmocka-*/ -B out -DCMAKE_INSTALL_PREFIX=$prefix -DWITH_EXAMPLES=OFF
    make -C out install
)

build_server
need musl-tools cmake
[ -e $prefix/lib/libcmocka.so ] || install_cmocka > /dev/null
# The headers of Linux and OpenSSL do not depend on the C library.
ln -sf /usr/include/{linux,asm-generic,x86_64-linux-gnu/asm} /usr/include/x86_64-linux-musl
mkdir -p $prefix/include/openssl
cp -u /usr/include/{,x86_64-linux-gnu/}openssl/*.h $prefix/include/openssl
printf 'Name: OpenSSL\nDescription: only headers\nVersion: 3\nCflags: -I%s/include\n' $prefix > $prefix/lib/pkgconfig/openssl.pc

CC=musl-gcc PKG_CONFIG_LIBDIR=$prefix/lib/pkgconfig build_strictly=yes build build-musl -Dserver=disabled -Ddebug=false
library=$PWD/build-musl/client
link() { # PROGRAM OPTION...
    musl-gcc -D_GNU_SOURCE -Iinclude -I$prefix/include -L$prefix/lib -Wl,-rpath,$prefix/lib -o "build-musl/$1" "${@:2}"
}

headline "the unit tests of the library"
suites=(live call recipes follower handles fork threads program stack)
sources=("${suites[@]/#/tests/unit/client/test_}")
link unit_library -Itests/unit tests/unit/{suite,client/live}.c "${sources[@]/%/.c}" "$library/libconclave.a" -lcmocka
for suite in "${suites[@]}"; do
    TEST_SKIP='*openssl*' timeout 480 tests/harness/own_network.sh build-musl/unit_library "client_$suite" build/client/conclave
done

headline "the first example, static and dynamic"
link static examples/first_lock.c -static "$library/libconclave.a"
link shared examples/first_lock.c -L"$library" -Wl,-rpath,"$library" -lconclave
(start_node open; prints_token build-musl/static; prints_token build-musl/shared)

headline "without OpenSSL, credentials are refused"
start_node secure
said=$(build-musl/shared 2>&1) && die "they were accepted"
[[ $said == *"needs OpenSSL"* ]] || die "it said: $said"
say "passed"
