#!/usr/bin/env bash
# Three nodes with DPDK ports, each with a cable to two switches. First the switch in use stops forwarding, then the
# other one loses its carrier. The client has a cable of its own to each node.
#
#   links.sh BUILD open|sealed
if [ "$2" = sealed ]; then export CLUSTER_SEALED=1 CLUSTER_GROUPS=2; fi
export CLUSTER_LINKS=switches
# shellcheck source=tests/harness/lib.sh
. "$(dirname "$0")/../harness/lib.sh"

cluster_switches() {
    local i switch number=3
    cluster_memif
    for switch in A B; do
        in_net ip link add $switch up type bridge
        for i in 1 2 3; do
            cluster_veth $((++number)) $switch$i s$switch$i
            in_net ip link set s$switch$i master $switch up
        done
    done
}
cluster_links() { echo "d$1 A$1 B$1"; }
cables() { for i in 1 2 3; do in_net ip link set "s$1$i" "${@:2}"; done; } # SWITCH SETTING...
links_are() { # A B
    [ "$(conclave status -w json | jq -r '.nodes[].links' | sort -u)" = "net_af_packet0=up,net_af_packet1=$1,net_af_packet2=$2" ]
}
# An entry in the table of neighbours is 30 s old before it is checked, so this limit leaves room for a busy machine.
writes() { for key in a b c d; do expect 0 conclave put $key 1 --timeout 5s; done; }

cluster_test_begin "$1" dpdk
logs 1 "link  *net_af_packet1: net_af_packet, .*; queues: $CLUSTER_GROUPS rx .*; checksum offloads: none; steering: "
[ "$CLUSTER_GROUPS" = 1 ] || logs 1 "steering: in software, because the flow rule for group 1 failed"

say "switch B loses its carrier, and comes back"
cables B down
writes
eventually "status to show it" links_are up down
eventually "status to name the link" ends_with 0 "Link net_af_packet2 of node 1 has no carrier" conclave status
logs 1 "link net_af_packet2 is down"
cables B up
eventually "status to show it" links_are up up

say "switch A, which is now in use, stops forwarding"
cables A nomaster
writes
eventually "status to show it" links_are silent up
warns() { conclave status -w json | json_is '.warnings | tostring | test("link_silent.*net_af_packet1")'; }
eventually "a warning in JSON" warns
logs 1 "link net_af_packet1 is silent"

say "A comes back, and B, which is now in use, loses its carrier"
cables A master A
eventually "status to show it" links_are up up
logs 1 "link net_af_packet1 works again"
cables B down
writes
states_equal

say "node 1 goes on without one of its interfaces, and ends without all"
in_net ip link del B1
logs 1 "link net_af_packet2 has failed: the card was removed"
writes
kill -0 "${CLUSTER_PID[1]}" || die "node 1 has stopped although it has other links"
in_net ip link del A1
in_net ip link del d1
status=0
wait "${CLUSTER_PID[1]}" || status=$?
unset 'CLUSTER_PID[1]'
[ $status = 4 ] || die "node 1 has ended with $status"
cluster_test_end
