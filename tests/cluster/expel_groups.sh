#!/usr/bin/env bash
# A node leads the second group, and hears only from a handshake that the first has removed it. It must leave the second
# group too, and that group must follow the next change.
#
#   tests/cluster/expel_groups.sh BUILD udp
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_GROUPS=2 CLUSTER_NODES=4 CLUSTER_SEALED=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
CLUSTER_PROFILE=wide-area # an election at a pause of the machine would spoil the cases
. "$(dirname "$0")/../harness/lib.sh"
needs_root "its packet filter"
needs_programs nft
cluster_test_begin "$@"

is_member() { ends_with 0 "^$1 .*group=$2" conclave member list; } # NODE GROUP
has_left() { is_member 1 "$2" && lacks -q "^$1 .*group=$2" "$CLUSTER_DIR/said"; } # NODE GROUP

# As node 1 knows it. `conclave status` leaves out a node that is silent in the first group.
leader_of_second_group() { sed -n 's/.*node 1, group 1: \(follows node \([0-9]\)\|leader\|knows no\).*/\2/p' "$CLUSTER_DIR/node1.log" | tail -n 1; }
cut_in_first_group() { # NODE sport|dport
    change_members conclave member lead 1
    nft "table ip cut { chain in { type filter hook input priority 0; udp $2 $(endpoint "$1" | cut -d: -f2) drop; }; }"
}

remove_leader_of_second_group() { # NODE
    change_members conclave member lead "$1" --group 1
    change_members conclave member remove "$1" --no-wait
    eventually "node $1 to leave the first group" has_left "$1" 0
    sleep 2 # its channels end after a second
    [ "$(leader_of_second_group)" = "$1" ] || die "node $1 has given up the second group too early to test anything"
    lacks -P "group 0: the members are (?!.*\b$1@)" "$CLUSTER_DIR/node$1.log" || die "node $1 has heard of its removal without a handshake"
    nft delete table ip cut
    any_logs "refused the handshake of node $1 .*a node that was removed"
    logs "$1" 'it has been removed from the cluster'
    eventually "node $1 to leave the second group" has_left "$1" 1
}

add_to_both_groups() { # NODE, which never starts
    change_members conclave member add "$1@127.0.0.1:$((19000 + 2 * $1))" --no-wait
    eventually "the second group to have node $1" is_member "$1" 1
}

headline "it has the newest version of the table"
cut_in_first_group 4 sport
remove_leader_of_second_group 4
logs 4 'group 0: the members are .* 4@[^ ]* (leaving)'
add_to_both_groups 5

headline "its first group has an older table than its second"
cut_in_first_group 3 dport
add_to_both_groups 6
add_to_both_groups 7
logs 3 'group 1: the members are .* 7@'
lacks 'group 0: the members are .* [67]@' "$CLUSTER_DIR/node3.log" || die "the first group of node 3 is not behind"
remove_leader_of_second_group 3
cluster_test_end
