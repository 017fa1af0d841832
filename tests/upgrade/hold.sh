#!/usr/bin/env bash
# A cluster of the released commit is upgraded with its feature level held, goes back, is upgraded again and confirmed.
# Clients of both releases work all the time, and lose no lease. The old programs must read all that the new ones have
# written: logs, snapshots and backups. The open cluster has two groups.
#
#   tests/upgrade/hold.sh BUILD open|certificates|pre-shared
# shellcheck disable=SC2034 # read by cluster_config
[ "$2" != open ] || CLUSTER_GROUPS=2
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$1" tests/cluster/canary
case $2 in
open) ;;
certificates) cluster_secure "$OLD" ;;
pre-shared) cluster_secure "$OLD" --pre-shared ;;
*) die "the variant is open, certificates or pre-shared, not '$2'" ;;
esac
HELD=$RELEASED_LEVEL

old_release_reads_backup() {
    expect 0 conclave snapshot save "$CLUSTER_DIR/backup"
    ends_with 0 " level=$HELD" old_conclave snapshot inspect "$CLUSTER_DIR/backup" ||
        die "the old release cannot read the backup: $(cat "$CLUSTER_DIR/said")"
}
confirm_is_refused() { # REASON
    ends_with 8 "$1" conclave upgrade confirm || die "the confirmation was not refused with '$1': $(cat "$CLUSTER_DIR/said")"
}

old_start 1 2 3
cluster_wait_leader
canaries_add "$OLD" a
canaries_add "$NEW" b
holder_start "$OLD" "{a}idle"
holder_start "$NEW" "{b}idle"

say "the level is held, and all nodes are upgraded"
for node in 1 2 3; do expect 0 conclave upgrade hold "$(data_dir $node)"; done
replace_node 1 new
for leader in 1 2; do
    lead $leader
    old_release_reads_backup
done
for node in 2 3; do replace_node $node new; done
eventually "all nodes to hold" nodes_show ".holds and .supports > $HELD"
many_operations "$NEW" held
for node in 1 2 3; do takes_snapshots $node; done
level_stays "$HELD"
old_release_reads_backup
grep -q "holds the feature level at $HELD" "$CLUSTER_DIR/node1.log" || die "the log does not mention the hold"

say "node 3 goes back, and needs a snapshot from a new leader"
cluster_stop 3
confirm_is_refused 'Node 3 does not tell'
CONCLAVE_ENDPOINTS=$(endpoint 1),$(endpoint 2) put_many 4000 300
old_start 3
eventually "a snapshot for the old node" counter_above 3 node.snapshots_received 0
wait_caught_up 3
lead 1
confirm_is_refused 'older release\|still runs release'
lead 3
confirm_is_refused 'older release\|still runs release'

say "node 2 goes back after a crash, and node 1 after a stop"
cluster_kill 2
old_start 2
wait_caught_up 2
replace_node 1 old
eventually "the old release on all nodes" nodes_show ".supports == $HELD and .level == $HELD"
many_operations "$OLD" back
compare_states
lacks -E ' (error|warning) .*(damage|copied|restored|moved)' "$CLUSTER_DIR"/node*.log || die "a node has distrusted its files"

say "all nodes are upgraded again, and only a follower holds the level"
rm "$(data_dir 1)/hold-level" "$(data_dir 2)/hold-level"
for node in 3 2 1; do replace_node $node new; done
lead 1
level_stays "$HELD"
nodes_show '.holds == (.node == 3)' || die "the wrong nodes hold: $(conclave upgrade status)"

say "the only node that holds goes back so quickly that its last answer still counts"
cluster_kill 3
old_start 3
level_stays "$HELD"
replace_node 3 new

say "the upgrade is confirmed"
expect 0 conclave upgrade confirm
eventually "the new feature level" nodes_show '.level == .supports and (.holds | not)'
expect 0 conclave upgrade confirm
expect 0 old_conclave snapshot save "$CLUSTER_DIR/later"
many_operations "$NEW" confirmed
compare_states

sleep $((TTL_S + 1))
canaries_stop
for name in a b; do holder_stop "{$name}idle"; done
states_equal
cluster_test_end
