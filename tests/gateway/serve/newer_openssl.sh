#!/usr/bin/env bash
# newer_openssl.sh BUILD: builds with the newest OpenSSL, and runs tests of all that uses it: handshakes, a program's
# exit, nodes with the command line, Python, and the gateway. Then clients and nodes of both builds talk to each other.
# The library comes from OPENSSL_PREFIX, or from scripts/newest-library.
set -euo pipefail
usual=$(realpath "$1")
cd "$(dirname "$0")/../../.."
. scripts/lib.sh

prefix=${OPENSSL_PREFIX:-$(scripts/newest-library openssl)}
[ -f "$prefix/lib/pkgconfig/openssl.pc" ] || die "$prefix has no lib/pkgconfig/openssl.pc"

new=build-openssl probe=tests/gateway/serve/probe_server gateway=gateway/program/conclave-gateway
security=tests/unit/security/unit_security library=tests/unit/client/unit_library
build_targets="$probe $gateway $security $library client/conclave dataplane/conclaved python/_conclave.so" \
    build_strictly=yes build $new "-Dpkg_config_path=$prefix/lib/pkgconfig" -Ddebug=false -Doptimization=0
for program in $new/$probe $new/$gateway; do
    [[ $(ldd "$program") == *"$prefix/lib/libssl.so"* ]] || die "$program does not use the OpenSSL in $prefix"
done

# The other programs load it by its name.
export LD_LIBRARY_PATH=$prefix/lib
for suite in channel handshake keyring key_text gateways renewal dumps; do $new/$security "security_$suite"; done
$new/$library client_program $new/client/conclave
tests/python/run.sh $new tests/python/test_package.py Secure
tests/harness/run.sh $new tests/gateway/serve/test_tls.py
tests/harness/run.sh $new tests/gateway/serve/test_status.py Starting
TEST_OLD_BUILD=$usual tests/harness/run.sh $new tests/cluster/test_two_openssl.py
