#!/usr/bin/env bash
# The leader, a follower, two nodes and all nodes are killed while a client acquires and releases locks. No
# acknowledged change may be lost, tokens must rise, no request may be executed twice, and at the end all nodes must
# have the same state.
#
#   tests/cluster/kills.sh BUILD udp|dpdk [DRIVER]
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

start_again() { # NODE...: the ledger works again when this returns
    local node
    cluster_start "$@"
    for node in "$@"; do wait_caught_up "$node"; done
    wait_commits 200
}

ledger_start
leader=$(a_leader)
say "killing the leader, node $leader"
cluster_kill "$leader"
wait_commits 200
start_again "$leader"

follower=$(a_follower)
say "killing a follower, node $follower"
cluster_kill "$follower"
wait_commits 200
start_again "$follower"

say "killing all nodes"
cluster_kill "${ALL_NODES[@]}"
start_again "${ALL_NODES[@]}"

say "killing two nodes at once, twice"
leader=$(a_leader)
other=$(node_after "$leader")
cluster_kill "$leader" "$other"
cluster_start "$leader" "$other"
leader=$(a_leader) # the second time comes right after the election
other=$(node_after "$leader")
cluster_kill "$leader" "$other"
start_again "$leader" "$other"

ledger_stop
states_equal
cluster_test_end
