#!/usr/bin/env bash
# `./scripts/bench idle` prints figures for each policy, layout and port.
#
#   idle.sh BUILD
set -euo pipefail
build=$(realpath "$1")
cd "$(dirname "$0")/../.."
table=$(CLUSTER_HUGEPAGES=0 ./scripts/bench idle --build "$build" --rounds 1 --only memory)
echo "$table"
rows=$(grep -cE '^  (udp|dpdk) +memory +(one|split) +(auto|spin|yield|sleep)( +[0-9.,]+){5}$' <<< "$table")
[ "$rows" = $(($(id -u) == 0 ? 16 : 8)) ]
