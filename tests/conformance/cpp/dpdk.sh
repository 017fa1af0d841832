#!/usr/bin/env bash
# dpdk.sh BUILD PROGRAM: runs on_dpdk.cpp on a virtual device, against a cluster with two groups.
export CLUSTER_GROUPS=2
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../../cluster/lib.sh"
cluster_test_begin "$1" dpdk

eal="--no-huge -m 96 --no-shconf --no-pci --no-telemetry --log-level=warning --vdev net_af_packet0,iface=d4"
ends_with 1 address in_net "$2" no-address "$eal" || die "a wrong address: $(cat "$CLUSTER_DIR/said")"
token=$(in_net timeout "$CLUSTER_PATIENCE" "$2" 10.77.0.100 "$eal" | tail -n 1)
[ "$(conclave get '{cpp}/token')" = "$token" ] || die "the key does not have the token $token"
[ "$(holder_token '{cpp}')" = 0 ] || die "the lock was not released"
cluster_test_end
