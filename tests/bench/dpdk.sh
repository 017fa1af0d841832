#!/usr/bin/env bash
# conclave-bench with a DPDK port, which must last for all measurements of a comparison, and with its VLAN.
#
#   dpdk.sh BUILD
# shellcheck disable=SC2034 # for cluster_init
set -euo pipefail
[ "$(id -u)" = 0 ] || { echo "SKIPPED: a DPDK port needs root"; exit 77; }
BIN=$(realpath "$1") CLUSTER_NODES=1 CLUSTER_IDLE=sleep CLUSTER_HUGEPAGES=0
cd "$(dirname "$0")/../.."
. scripts/lib.sh
. scripts/cluster.sh
trap cluster_remove EXIT
cluster_init dpdk memory net_af_packet
cluster_start 1
cluster_wait_leader
bench() { in_net "$BIN/bench/load" --eal "$(cluster_eal 2)" --address 10.77.0.100 -t 0.1 --warm 0 -w json "$@"; }
bench --rounds 2 --dscp 46 | jq -en 'input | .complete and (.systems[0].many_clients.rounds | length) == 2'
if bench --vlan 7; then die "a node without a VLAN has answered tagged frames"; fi
