#!/usr/bin/env bash
# Nodes listen on all addresses, and publish one that the kernel would not choose as the source.
#
#   tests/cluster/second_address.sh BUILD open|secure
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
[ "$2" = open ] || CLUSTER_SEALED=1
. "$(dirname "$0")/../harness/lib.sh"
needs_root "addresses and routes"
cluster_test_prepare "$1" udp

# Packets to PREFIX2 and PREFIX3 leave from PREFIX1, unless their sender chooses.
add_addresses() { # PREFIX [FLAG]
    local n
    for n in 1 2 3; do ip addr add "$1$n" dev lo "${@:2}" || skip "cannot add the address $1$n"; done
    for n in 2 3; do
        eventually "the route to $1$n" ip route del local "$1$n" dev lo table local
        ip route add local "$1$n" dev lo table local src "${1}1"
    done
}
has_members_at() { [ "$(conclave member list | grep -cF "$1:710")" = 3 ]; } # HOST

serves() { # LISTEN PUBLISHED OTHER
    local i
    say "listen = $1, published $2"
    for i in 1 2 3; do
        cluster_config $i "1@$2:7101, 2@$2:7102, 3@$2:7103" > "$CLUSTER_DIR/node$i.ini"
        printf '[node]\nlisten = %s:710%s\n' "$1" $i >> "$CLUSTER_DIR/node$i.ini"
    done
    export CONCLAVE_ENDPOINTS=$2:7101,$2:7102,$2:7103
    cluster_start 1 2 3
    put_values 100 > /dev/null
    eventually "the published addresses in the table of members" has_members_at "$2"
    states_equal
    for i in 1 2 3; do conclave status -e "$3:710$i" --timeout "${CLUSTER_PATIENCE}s" > /dev/null; done
    cluster_kill 1 2 3
}

add_addresses 10.9.0.
serves 0.0.0.0 10.9.0.2 10.9.0.3
sysctl -qw net.ipv6.conf.lo.disable_ipv6=1 || skip "this kernel has no IPv6" # as in many containers
serves '[::]' 10.9.0.3 10.9.0.2 # the old addresses still answer
sysctl -qw net.ipv6.conf.lo.disable_ipv6=0
add_addresses fd00:: nodad
rm -r "${CLUSTER_DIR:?}"/data? # or the members would keep their IPv4 addresses, which still answer
serves '[::]' '[fd00::2]' '[fd00::3]'
cluster_test_end
