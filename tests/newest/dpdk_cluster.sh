#!/usr/bin/env bash
# dpdk_cluster.sh BUILD [MESON-OPTION...]: builds a node with the newest DPDK, and runs test_dpdk_cluster.py with it.
set -euo pipefail
cd "$(dirname "$0")/../.."
. scripts/lib.sh

prefix=$(scripts/newest-library dpdk)
# That DPDK needs a newer libc than the system may have. So all programs of this build run with the one beside it.
loader=$(echo "$prefix"/lib/ld-linux*)
link="-Wl,--allow-shlib-undefined,--unresolved-symbols=ignore-in-shared-libs,--dynamic-linker=$loader,--disable-new-dtags,-rpath=$prefix/lib"
dir=build-dpdk-$(PKG_CONFIG_PATH=$prefix/lib/pkgconfig pkg-config --modversion libdpdk)
build_targets=dataplane/conclaved build_strictly=yes \
    build "$dir" "-Dpkg_config_path=$prefix/lib/pkgconfig" "-Dc_link_args=$link" -Ddebug=false -Dbench=false \
    -Doptimization=0 "${@:2}"
[[ $(ldd "$dir/dataplane/conclaved") == *"$prefix/lib/librte_eal.so"* ]] || die "the node does not use the DPDK in $prefix"
NEWEST_DPDK_BUILD=$PWD/$dir tests/harness/run.sh "$1" tests/newest/test_dpdk_cluster.py
