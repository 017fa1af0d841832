#!/usr/bin/env bash
# Names, addresses and bad paths, in network and mount namespaces of its own. One client holds a lock, one waits for it,
# and one watches a key. All three must survive everything.
#
#   tests/cluster/networks.sh BUILD
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
needs_root "addresses and packet filters"
cluster_test_prepare "$1" udp

names() { # PREFIX: node-N resolves to PREFIX and N
    printf '%s\n' "${1}1 node-1" "${1}2 node-2" "${1}3 node-3" > "$CLUSTER_DIR/hosts"
}
ip link set lo gso_max_segs 1 up
for i in 1 2 3; do
    [ $i = 3 ] || ip addr add "10.9.0.$i/32" dev lo
    ip addr add "10.9.1.$i/32" dev lo
    ip addr add "fd00::$i/128" dev lo nodad || skip "this kernel has no IPv6"
    cluster_config $i "1@node-1:7100, 2@node-2:7100, 3@node-3:7100" > "$CLUSTER_DIR/node$i.ini"
done
names 10.9.0.
echo 'hosts: files' > "$CLUSTER_DIR/nsswitch.conf"
mount --bind "$CLUSTER_DIR/hosts" /etc/hosts
mount --bind "$CLUSTER_DIR/nsswitch.conf" /etc/nsswitch.conf
CONCLAVE_ENDPOINTS=node-1:7100,node-2:7100,node-3:7100,unknown:7100

say "node 3 gets its address late"
cluster_start 1 2 3
logs 3 'waiting up to 60 s.*10.9.0.3'
ip addr add 10.9.0.3/32 dev lo
cluster_wait_leader
all_answer() { conclave status 2>&1 | grep -c 'reachable=yes' | grep -qx 3; }
eventually "status to show all nodes, although one name does not resolve" all_answer

start_in_net "$BIN/client/conclave" lock job --ttl 20s > "$CLUSTER_DIR/holder.log" 2>&1
holder=$!
eventually "the lock" grep -q '^[0-9]' "$CLUSTER_DIR/holder.log"
start_in_net "$BIN/client/conclave" lock job --ttl 20s -- touch "$CLUSTER_DIR/ran" > "$CLUSTER_DIR/waiter.log" 2>&1
start_in_net "$BIN/client/conclave" watch k --from "$(conclave put k first -w json | jq .revision)" > "$CLUSTER_DIR/watch.out" 2>&1
long=$(printf '%01000d' 0)
works() { # WORD
    conclave put k "$1$long" > /dev/null
    eventually "the watch to report '$1'" grep -q "=$1" "$CLUSTER_DIR/watch.out"
    kill -0 $holder || die "the lock is lost: $(cat "$CLUSTER_DIR/holder.log")"
}
works start

for prefix in 10.9.1. fd00:: 10.9.0.; do
    say "all nodes move to ${prefix}N at once"
    cluster_stop 1 2 3
    names $prefix
    cluster_start 1 2 3
    works "at$prefix"
    eventually "the table to have the addresses" eval "conclave member list | grep -F ${prefix}3 > /dev/null"
done

say "clients cannot reach the leader"
leader=$(a_leader)
nft add table ip path
nft add chain ip path in '{ type filter hook input priority 0; }'
nft add rule ip path in ip daddr "10.9.0.$leader" udp sport != 7100 drop
works relayed
sleep 21 # longer than the leases
works still_relayed
nft flush chain ip path in

say "packets of more than 1,072 bytes are lost"
nft add rule ip path in meta length '>' 1072 drop
cluster_kill 3
works narrow
for i in $(seq 200); do echo "put many/$i $long"; done | conclave shell --fail-at-end > /dev/null
cluster_start 3
states_equal
[ "$(conclave get many/200)" = "$long" ] || die "a long value cannot be read"
nft flush chain ip path in

say "node 1 is reached at an address that it does not bind"
cluster_stop 1
sed -i '/^data_dir/a listen = 10.9.1.1:7200' "$CLUSTER_DIR/node1.ini"
# A heartbeat could begin a connection before the rules exist, which is then never translated. Even one transaction
# turns on the tracking of connections first. So until then, a chain before the tracking drops the heartbeats.
nft add chain ip path early '{ type filter hook output priority -300; }'
nft add rule ip path early ip daddr 10.9.0.1 udp dport 7100 drop
nft -f - << RULES
add chain ip path out { type nat hook output priority -100; }
add chain ip path back { type nat hook postrouting priority 100; }
add rule ip path out ip daddr 10.9.0.1 udp dport 7100 dnat to 10.9.1.1:7200
add rule ip path back ip saddr 10.9.1.1 udp sport 7200 snat to 10.9.0.1:7100
RULES
nft flush chain ip path early
cluster_start 1
eventually "node 1 to lead" eval 'conclave member lead 1 > /dev/null 2>&1'
works published

[ ! -e "$CLUSTER_DIR/ran" ] || die "the waiter got the lock too early"
kill $holder
eventually "the waiter to get the lock" test -e "$CLUSTER_DIR/ran"

say "the watch says when it has lost the cluster"
watch_ends_with() { [ "$(tail -n 1 "$CLUSTER_DIR/watch.out" | grep -c "$1")" = 1 ]; }
cluster_stop 1 2 3
eventually "the watch to say that it has lost the cluster" watch_ends_with 'lost contact'
cluster_start 1 2 3
eventually "the watch to say that the cluster is back" watch_ends_with 'answers again'
cluster_test_end
