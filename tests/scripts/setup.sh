#!/usr/bin/env bash
# On a system without Debian's packages, scripts/setup names what is missing and installs nothing. On Debian, it
# installs no Java unless the system has a JDK. It refuses an old compiler and an old Python.
set -euo pipefail
cd "$(dirname "$0")/../.."
. scripts/lib.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# A system that has everything for the build, apart from the optional headers.
mkdir "$work/bin" "$work/pc"
for name in bash dirname sed uname id sort pkg-config; do ln -s "$(command -v $name)" "$work/bin"; done
for name in c++ objcopy meson ninja ip ping ps jq protoc-c; do ln -s "$(type -P false)" "$work/bin/$name"; done
printf '#!/bin/sh\n[ "$1" != -E ]\n' | install /dev/stdin "$work/bin/cc"
python() { printf '#!/bin/sh\necho %s "$0"\n' "$1" | install /dev/stdin "$work/bin/python3"; } # VERSION
python 3.100.0
export CONCLAVE_PYTHON_ENV=$work/env
unset CC
printf '#!/bin/sh\n: > %s/installed\n' "$work" | install /dev/stdin "$work/bin/apt-get"
library() { printf 'Name: %s\nDescription: x\nVersion: %s\n' "$1" "$2" > "$work/pc/$1.pc"; } # NAME VERSION
for name in libdpdk liburing jemalloc inih jansson libisal libxxhash libsystemd cmocka benchmark libedit openssl libseccomp libmicrohttpd \
    numa libxdp libbpf glib-2.0 libevent_core libnghttp2 libprotobuf-c zlib lua5.1; do
    library $name 99
done
setup() { PATH=$work/bin PKG_CONFIG_LIBDIR=$work/pc PKG_CONFIG_PATH='' ./scripts/setup --group build > "$work/said" 2>&1; }
said() { grep -qF "$1" "$work/said" || die "it did not say '$1': $(cat "$work/said")"; }

setup || die "it refuses a complete system: $(cat "$work/said")"
! grep "not checked" "$work/said" || die "add these packages to scripts/needs.sh"

! CC=$(type -P false) setup || die "it accepts a compiler that fails the check"
said "Conclave needs GCC 16"

rm "$work/bin/ninja" "$work/pc/jansson.pc"
library liburing 2.2
library libdpdk 20.11
! setup || die "it accepts an incomplete system"
said "the program ninja (in Debian: ninja-build)"
said "pkg-config calls jansson (in Debian: libjansson-dev)"
for name in liburing libdpdk; do
    said "pkg-config calls $name $(sed -n "s/^least_versions.*'$name': '\([^']*\)'.*/\1/p" meson.build) ("
done
[ "$(grep -c 'missing: the' "$work/said")" = 4 ] || die "it names too much: $(cat "$work/said")"
[ ! -e "$work/installed" ] || die "it has called apt-get"

# A Debian that has only apt.
printf '#!/bin/sh\necho apt installed\n' | install /dev/stdin "$work/bin/dpkg-query"
java_packages() { # OPTION...
    ! PATH=$work/bin ./scripts/setup --check "$@" > "$work/said" 2>&1 || die "it misses nothing"
    said ninja-build
    grep -oE '[a-z-]*(jdk|jre|java|maven|junit4|checkstyle)' "$work/said" | xargs || true
}
[ -z "$(java_packages)" ] || die "it wants Java on a system without it: $(cat "$work/said")"
ln -s "$(type -P false)" "$work/bin/javac"
[ "$(java_packages)" = "junit4 libgoogle-gson-java checkstyle" ] || die "with a JDK, it says: $(cat "$work/said")"
[ -z "$(java_packages --group build)" ] || die "it wants Java for the demo: $(cat "$work/said")"

# Each tier has only its own packages.
wants() { # GROUP PACKAGE
    ! PATH=$work/bin ./scripts/setup --check --group "$1" > "$work/said" 2>&1 || die "it misses nothing"
    said ninja-build
    grep -qE " $2( |$)" "$work/said"
}
for row in 'build default etcd-client' 'default check cppcheck' "check ci $CLANG" 'check ci mkdocs==[0-9.]+' 'ci release spin'; do
    read -r lower higher package <<< "$row"
    wants "$higher" "$package" && ! wants "$lower" "$package" || die "$package does not begin with the group $higher"
done

# Only the tests and scripts need Python.
python 3.14.9
! PATH=$work/bin ./scripts/setup --group default > "$work/said" 2>&1 || die "it accepts an old Python"
said "python3 is 3.14.9, but the tests and scripts need Python 3.15"
wants build meson || die "the build needs Python: $(cat "$work/said")"
[ ! -e "$work/installed" ] && [ ! -e "$work/env" ] || die "it has installed something"
