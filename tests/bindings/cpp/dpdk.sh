#!/usr/bin/env bash
# dpdk.sh BUILD PROGRAM: runs on_dpdk.cpp on a virtual device, against a cluster with two groups.
export CLUSTER_GROUPS=2
# shellcheck source=tests/harness/lib.sh
. "$(dirname "$0")/../../harness/lib.sh"
cluster_test_begin "$1" dpdk

eal="--no-huge -m 96 --no-shconf --no-pci --no-telemetry --log-level=warning --vdev net_af_packet0,iface=d4"
ends_with 1 address in_net "$2" no-address "$eal" || die "a wrong address: $(cat "$CLUSTER_DIR/said")"
token=$(in_net timeout "$CLUSTER_PATIENCE" "$2" 10.77.0.100 "$eal" | tail -n 1)
equal "$(conclave get '{cpp}/token')" "$token" "the token in the key"
lock_is_free '{cpp}' || die "the lock was not released"
cluster_test_end
