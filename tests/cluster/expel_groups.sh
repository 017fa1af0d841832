#!/usr/bin/env bash
# A node leads the second group, and hears only from a handshake that the first has removed it. It must leave the second
# group too, and that group must follow the next change.
#
#   tests/cluster/expel_groups.sh BUILD udp
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_GROUPS=2 CLUSTER_NODES=4 CLUSTER_SEALED=1
. "$(dirname "$0")/lib.sh"
needs_root "its packet filter"
command -v nft > /dev/null || skip "nft is not installed"
cluster_test_begin "$@"

is_member() { ends_with 0 "^$1 .*group=$2" conclave member list; } # NODE GROUP
has_left() { is_member 1 "$2" && ! grep -q "^$1 .*group=$2" "$CLUSTER_DIR/said"; } # NODE GROUP

cut_in_first_group() { # NODE sport|dport
    change_members conclave member lead 1
    nft "table ip cut { chain in { type filter hook input priority 0; udp $2 $(endpoint "$1" | cut -d: -f2) drop; }; }"
}

remove_leader_of_second_group() { # NODE
    change_members conclave member lead "$1" --group 1
    change_members conclave member remove "$1"
    eventually "node $1 to leave the first group" has_left "$1" 0
    sleep 2 # its channels end after a second
    nft delete table ip cut
    eventually "node $1 to leave the second group" has_left "$1" 1
}

add_to_both_groups() { # NODE, which never starts
    change_members conclave member add "$1@127.0.0.1:$((19000 + 2 * $1))"
    eventually "the second group to have node $1" is_member "$1" 1
}

headline "it has the newest version of the table"
cut_in_first_group 4 sport
remove_leader_of_second_group 4
add_to_both_groups 5

headline "its first group has an older table than its second"
cut_in_first_group 3 dport
add_to_both_groups 6
add_to_both_groups 7
remove_leader_of_second_group 3
cluster_test_end
