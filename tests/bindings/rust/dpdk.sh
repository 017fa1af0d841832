#!/usr/bin/env bash
# dpdk.sh BUILD: runs dpdk.rs on a virtual device, against a cluster with two groups. own.sh starts it.
export CLUSTER_GROUPS=2
# shellcheck source=tests/bindings/rust/lib.sh
. "$(dirname "$0")/lib.sh"
if [ -z "${RUST_DPDK_BUILT:-}" ]; then
    prepare "$1"
    cargo build --quiet --features dpdk --bin dpdk
    RUST_DPDK_BUILT=$PROGRAMS/debug/dpdk exec "$HERE/dpdk.sh" "$BUILD"
fi

# shellcheck source=tests/harness/lib.sh
. "$ROOT/tests/harness/lib.sh"
cluster_test_begin "$1" dpdk
in_net timeout 300 env LD_LIBRARY_PATH="$BIN/client" CONCLAVE_ENDPOINTS="$ENDPOINTS" "$RUST_DPDK_BUILT" 10.77.0.100 \
    "--no-huge -m 96 --no-shconf --no-pci --no-telemetry --vdev net_af_packet0,iface=d4"
[ "$(conclave get '{orders}/mode')" = blue ] || die "the key that the client has written is missing"
cluster_test_end
