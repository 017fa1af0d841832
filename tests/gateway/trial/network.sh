# The network of a trial; sourced by servers.sh.
# shellcheck shell=bash
#
# Three hosts are network namespaces on one switch. Each has a gateway, and one client of each workload. The nodes are
# in the trial's own namespace, behind the switch. Host 3 reaches them through a line with a delay.
NODES_HOST=10.78.1.1
FAR_MS=10 # added to a round trip

host_address() { echo "10.78.0.$1"; } # NUMBER

network_set_up() {
    local host
    ip address add $NODES_HOST/32 dev lo
    ip link add switch type bridge
    ip address add 10.78.0.254/24 dev switch
    ip link set switch up
    for host in 1 2 3; do
        ip netns add host$host
        ip link add to$host master switch up type veth peer name eth0 netns host$host
        printf '%s\n' "link set lo up" "link set eth0 up" "address add $(host_address $host)/24 dev eth0" \
            "route add default via 10.78.0.254" | ip -n host$host -batch -
    done
}

has_link() { ip link show "$1" &> /dev/null; }
delay_set_up() {
    python3 "$HERE/delay.py" near far $FAR_MS &
    # shellcheck disable=SC2034 # of scripts/cluster.sh
    CLUSTER_PID['delay']=$!
    eventually "the line with a delay" has_link far
    ip link set far netns host3
    ip link set near up
    ip route add 10.78.1.3 dev near
    printf '%s\n' "link set far up" "address add 10.78.1.3/32 dev far" "route add $NODES_HOST dev far" | ip -n host3 -batch -
    ip netns exec host3 ping -c 1 -W "$CLUSTER_PATIENCE" $NODES_HOST | grep -E 'time=[0-9]{2}' > /dev/null ||
        die "host 3 is not $FAR_MS ms away from the nodes"
}

# Drops the packets that arrive in a namespace and have one of these properties, until network_repair.
network_drop() { # HOST|nodes MATCH...
    local rules='add table ip cut; add chain ip cut input { type filter hook input priority 0; }' match
    for match in "${@:2}"; do rules+="; add rule ip cut input $match drop"; done
    if [ "$1" = nodes ]; then nft "$rules"; else ip netns exec "host$1" nft "$rules"; fi
}
network_repair() {
    local host
    nft flush ruleset
    for host in 1 2 3; do ip netns exec host$host nft flush ruleset; done
}
