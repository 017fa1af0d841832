#!/usr/bin/env bash
# The cluster is restored from a backup while one gateway runs, and while another one is down with its file.
# shellcheck source=tests/gateway/etcd/lib.sh
. "$(dirname "$0")/lib.sh"

cluster_test_begin "$1" udp
open_gateway_start 1
open_gateway_start 2 --data-dir "$CLUSTER_DIR/mirror2"
lease=$(etcd 1 lease grant 600 | cut -d' ' -f2)
etcd 1 put bound 1 --lease "$lease" > /dev/null
etcd 1 put key saved > /dev/null
conclave snapshot save "$CLUSTER_DIR/backup" > /dev/null
watch_start running 1 key
etcd 2 put key lost > /dev/null
eventually "the event" watch_has_seen running lost
lost=$(revision_of 2)
gateway_stop 2

cluster_kill 1 2 3
rm -r "$CLUSTER_DIR"/data[123]
expect 0 conclave snapshot restore "$CLUSTER_DIR/backup" --config "$CLUSTER_DIR/node1.ini" --lock-delay 60s
cluster_start 1 2 3
open_gateway_start 2 --data-dir "$CLUSTER_DIR/mirror2"

for gateway in 1 2; do
    equal "$(etcd $gateway get key --print-value-only)" saved "the key at gateway $gateway"
    [ "$(revision_of $gateway)" -gt "$lost" ] || die "the revision has gone back"
    grep -q "has been restored" "$CLUSTER_DIR/gateway$gateway.log" || die "gateway $gateway does not say why it loads"
done
eventually "the watch to end" watch_is_compacted running
watch_start resumed 2 key $((lost + 1))
eventually "a resumed watch to end" watch_is_compacted resumed

headline "a lease of the backup runs out, since its client may have lost it long ago"
ends_with 0 bound etcd 1 lease timetolive "$lease" --keys || die "the lease lacks its key"
equal "$(post 1 lease/keepalive "{\"ID\": \"$((16#$lease))\"}" | jq '.result | objects | .TTL')" null "the TTL of a renewal"

headline "the lock-delay holds for etcd's locks too"
ends_with 0 "lock-delay" post 1 lock/lock "{\"name\": \"$(encoded job)\"}" || die "the lock is granted"
expect 0 etcd 1 put key new
cluster_test_end
