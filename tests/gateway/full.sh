#!/usr/bin/env bash
# The table of keys is full. The log says so, and the steps of etcd's manual lead out of it.
# shellcheck source=tests/gateway/lib.sh
. "$(dirname "$0")/lib.sh"

cluster_test_prepare "$1" udp
for node in 1 2 3; do printf '[limits]\nkeys = 100\n' >> "$CLUSTER_DIR/node$node.ini"; done
cluster_start 1 2 3
gateway_start 1
seq -f 'put key/%g x' 100 | conclave shell > /dev/null
ends_with 1 "database space exceeded" etcd 1 put more x || die "the put is not refused"
eventually "the reason" grep -q 'space exceeded.*\[limits\] keys' "$CLUSTER_DIR/gateway1.log"
ends_with 0 NOSPACE etcd 1 alarm list || die "there is no alarm"
expect 0 etcd 1 compaction "$(revision_of 1)"
expect 0 etcd 1 defrag
expect 0 etcd 1 del key/1 --prefix
expect 0 etcd 1 put more x
equal "$(etcd 1 alarm list)" "" "the alarms"
clients_end
