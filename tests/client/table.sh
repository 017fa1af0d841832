#!/usr/bin/env bash
# Runs cases.txt with values of these lengths. In a secure cluster, the clients have only the rights that they need.
#
#   tests/client/table.sh BUILD new|old open|secure BYTES...
. "$(dirname "$0")/../harness/lib.sh"
# shellcheck disable=SC2034 # for cluster_config
CLUSTER_SEGMENT=16MiB CLUSTER_LOG=16MiB
[ "$2" = new ] || released_build "$1"
cluster_test_prepare "$1" udp
nodes=$BIN
[ "$2" = new ] || nodes=$OLD
[ "$3" = open ] || cluster_secure "$nodes"
for node in 1 2 3; do
    sed -i "/^durability =/d; /^\[node\]/a durability = $CLUSTER_DURABILITY" "$(cluster_config_file $node)"
done
BIN=$nodes cluster_start 1 2 3
cluster_wait_leader
await_level 14

if [ "$3" = secure ]; then
    conclave role set table read,write,lock:table/ > /dev/null
    conclave identity set table table > /dev/null
    conclave credentials new table --authority "$CLUSTER_DIR/keys/authority" --out "$CLUSTER_DIR/table.pem" > /dev/null
    export CONCLAVE_CREDENTIALS=$CLUSTER_DIR/table.pem
fi
for bytes in "${@:4}"; do
    python3 -B tests/client/run.py "$BIN" --bytes "$bytes" || die "wrong results with $bytes bytes"
done
cluster_test_end
