#!/usr/bin/env bash
# Upgrades a cluster of the released commit, one node after the other, while clients work: the followers first, or the
# leader first. No answer may be wrong, and old and new nodes must have the same state. The feature level must rise when
# the last node has been upgraded, and not before.
#
#   tests/upgrade/rolling.sh BUILD followers|leader [memory]
TEST_DURABILITY=${3:-${TEST_DURABILITY:-disk}}
. "$(dirname "$0")/lib.sh"
# With the followers first, the ledger and the lossy clients are those of the released commit.
old_clients=()
[ "$2" != followers ] || old_clients=(tests/cluster/ledger tests/cluster/exclusion)
upgrade_prepare "$1" "${old_clients[@]}"

all_vote() { conclave status -w json | json_is '.nodes[] | .reachable and .recovering != true'; }

old_start 1 2 3
leader=$(a_leader)
mapfile -t order < <(printf '%s\n' 1 2 3 | grep -v "$leader")
case $2 in
followers) order+=("$leader") LEDGER_BUILD=$OLD ;;
leader) order=("$leader" "${order[@]}") LEDGER_BUILD=$NEW ;;
*) die "the order is followers or leader, not '$2'" ;;
esac

BIN=$LEDGER_BUILD ledger_start
many_operations "$OLD" before
for node in "${order[@]}"; do
    say "upgrading node $node; node $(cluster_leader) leads"
    replace_node "$node" new
    [ "$TEST_DURABILITY" = disk ] || eventually "node $node to vote again" all_vote
    many_operations "$OLD" "old$node"
    many_operations "$NEW" "new$node"
    lossy_clients "$LEDGER_BUILD"
    [ "$node" = "${order[-1]}" ] || ! level_has_risen || die "the level has risen while an old node runs: $(levels)"
    compare_states
done
eventually "the new feature level" level_has_risen
say "feature levels: $(levels)"
many_operations "$OLD" after
lossy_clients "$LEDGER_BUILD"
ledger_stop
states_equal
cluster_test_end
