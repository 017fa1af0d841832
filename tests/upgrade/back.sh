#!/usr/bin/env bash
# Returns to the released commit. This is possible until the last node has been upgraded, because only then does the
# feature level rise, and afterwards if the level is held. No data may be lost.
#
#   tests/upgrade/back.sh BUILD
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$@"

old_start 1 2 3
cluster_wait_leader
ledger_start
for node in 1 2; do replace_node "$node" new; done
many_operations "$NEW" there
lossy_clients "$NEW"
say "two of three nodes run the new release, feature levels $(levels); now both return to the old one"
for node in 2 1; do replace_node "$node" old; done
many_operations "$OLD" back
compare_states

say "all nodes run the new release with the level held, and take snapshots"
for node in 1 2 3; do
    expect 0 conclave upgrade hold "$CLUSTER_DIR/data$node"
    replace_node "$node" new
done
many_operations "$NEW" held
for node in 1 2 3; do takes_snapshots "$node"; done
expect 0 conclave snapshot save "$CLUSTER_DIR/backup"
! level_has_risen || die "the level has risen although it is held: $(levels)"

say "all nodes restart with the old release, and read what the new one wrote"
cluster_kill 1 2 3
old_start 1 2 3
cluster_wait_leader
ledger_stop
states_equal
cluster_test_end
