#!/usr/bin/env bash
# newer_openssl.sh: builds the gateway with OpenSSL 3.5, and runs its tests of TLS. That series differs from 3.0 in
# its warnings, and in the errors that it queues. It comes from OPENSSL_PREFIX, or from conda-forge with micromamba.
set -euo pipefail
cd "$(dirname "$0")/../../.."
. scripts/lib.sh
skip() { echo "SKIPPED: newer_openssl: $*" >&2; exit 77; }

! pkg-config --atleast-version 3.5 openssl || skip "the system has OpenSSL 3.5 or later, so all tests use it"
prefix=${OPENSSL_PREFIX:-${XDG_CACHE_HOME:-$HOME/.cache}/conclave/openssl-3.5}
if [ ! -f "$prefix/lib/pkgconfig/openssl.pc" ]; then
    [ -z "${OPENSSL_PREFIX:-}" ] || die "OPENSSL_PREFIX has no lib/pkgconfig/openssl.pc"
    command -v micromamba > /dev/null || skip "install micromamba, or set OPENSSL_PREFIX"
    micromamba create -q -y -p "$prefix" -c conda-forge 'openssl=3.5' || skip "micromamba could not get OpenSSL 3.5"
fi

probe=tests/gateway/serve/probe_server gateway=gateway/program/conclave-gateway
build_targets="$probe $gateway client/conclave" build_strictly=yes build build-openssl "-Dpkg_config_path=$prefix/lib/pkgconfig"
for program in build-openssl/$probe build-openssl/$gateway; do
    [[ $(ldd "$program") == *"$prefix/lib/libssl.so"* ]] || die "$program does not use the OpenSSL in $prefix"
done
tests/harness/run.sh build-openssl tests/gateway/serve/test_tls.py
tests/harness/run.sh build-openssl tests/gateway/serve/test_status.py Starting
