#!/usr/bin/env bash
# `conclave qualify` and conclave-bench as the Debian packages have them: on sound hosts, with each
# planted fault, and compared with each other.
#
#   tests/cluster/qualify_packages.sh PACKAGES PORT    PACKAGES: the directory of ./scripts/package
set -euo pipefail
packages=$(realpath "$1")
cd "$(dirname "$0")/../.."
. scripts/lib.sh
root=$(mktemp -d "$packages/unpacked.XXXXXX")
trap 'rm -rf "$root"' EXIT
for package in "$packages"/*.deb; do dpkg-deb --extract "$package" "$root"; done
export CONCLAVE=$root/usr/bin/conclave CONCLAVED=$root/usr/bin/conclaved
export BENCH=$root/usr/bin/conclave-bench
LD_LIBRARY_PATH=$(dirname "$root"/usr/lib/*/libconclave.so)
export LD_LIBRARY_PATH

for how in qualify:plain qualify_faults:{loss,mtu,disk,cpu,silent} qualify:bench; do
    say "${how#*:}, over $2"
    "tests/cluster/${how%:*}.sh" "$root" "$2" "${how#*:}"
done
