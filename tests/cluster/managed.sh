#!/usr/bin/env bash
# Nodes with DPDK ports and two groups in a managed network. Node 3 and the client use the kernel's stack, and the client
# is behind a router. The switch snoops on multicast, and is a VLAN switch if the kernel can be one.
#
#   managed.sh BUILD 4|6
export CLUSTER_GROUPS=2
# shellcheck source=tests/harness/lib.sh
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_prepare "$1" dpdk
if [ "$2" = 6 ]; then
    net=fd00:1:: far=fd00:2:: bits=64 gateway=fe80::1 at='[fd00:1::\1]' flags=(nodad)
    in_net sysctl -qw net.ipv6.conf.all.forwarding=1 || skip "the kernel has no IPv6"
    in_net ip addr add $gateway/64 dev br0 nodad
else
    net=10.78.0. far=10.79.0. bits=24 gateway=10.78.0.254 at='10.78.0.\1' flags=()
    in_net sysctl -qw net.ipv4.ip_forward=1
fi
in_net ip link set br0 type bridge mcast_snooping 1 mcast_querier 1
vlan=7
in_net ip link set br0 type bridge vlan_filtering 1 2> /dev/null || { vlan=0; say "without a VLAN: the kernel has no VLAN switch"; }
if [ $vlan != 0 ]; then
    for i in 1 2; do in_net bridge vlan add dev b$i vid $vlan; done
    in_net bridge vlan add dev br0 vid $vlan pvid untagged self
fi

ip netns add client
in_net ip link add router up gso_max_segs 1 type veth peer name eth0 netns client
ip -n client link set eth0 up gso_max_segs 1
ip -n client addr add "${far}9/$bits" dev eth0 "${flags[@]}"
ip -n client route add default via "${far}1"
in_net ip addr add "${far}1/$bits" dev router "${flags[@]}"
for i in 254 3; do in_net ip addr add "$net$i/$bits" dev br0 "${flags[@]}"; done

sed -i "s/10\.77\.0\.\([0-9]\)/$at/g" "$CLUSTER_DIR"/node?.ini
sed -i '/^\[port\]/,$d' "$CLUSTER_DIR/node3.ini"
for i in 1 2; do printf 'vlan = %s\ngateway = %s\nprefix_length = %s\n' $vlan $gateway $bits >> "$CLUSTER_DIR/node$i.ini"; done
ENDPOINTS=$(sed -n 's/^nodes = //p' "$CLUSTER_DIR/node1.ini" | sed 's/ *[0-9]@//g')
export CONCLAVE_ENDPOINTS=$ENDPOINTS
from_afar() { ip netns exec client "$BIN/client/conclave" --timeout "${CLUSTER_PATIENCE}s" "$@"; }
pings() { ip netns exec client ping -c 1 -W 1 -s 1400 "${net}1" > /dev/null; }

cluster_start 1 2 3
cluster_wait_leader
say "ping, and long values through the router"
eventually "a reply to ping" pings
put_values 20 > /dev/null
states_equal
cluster_kill 3
value=$(head -c 750 /dev/urandom | base64 -w 0)
for key in a b c d; do
    expect 0 from_afar put $key "$value"
    from_afar get $key | grep -qF "$value" || die "the value has changed"
done
[ "$(counter 1 port.rx_drop_checksum)" = 0 ] || die "a checksum of the kernel was refused"

say "another machine has the address of a node that starts"
cluster_stop 1
in_net ip addr add "${net}1/$bits" dev br0 "${flags[@]}"
cluster_start 1
logs 1 "link net_af_packet0: another machine (.*) has this node's address"
cluster_test_end
