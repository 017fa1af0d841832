#!/usr/bin/env bash
# The released commit runs on the stored cluster of an earlier release, and holds the level of that release. It is
# upgraded under load. The first new leader raises the level to that of the released commit, where it stays held, so a
# node can still go back. Only the confirmation raises it further.
#
#   tests/upgrade/held_lower.sh BUILD SAMPLE LEVEL-OF-THE-SAMPLE
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_GROUPS=2
. "$(dirname "$0")/lib.sh"
. tests/formats/content.sh
. tests/formats/stored_cluster.sh
released_build "$1" tests/cluster/canary
stored_cluster_prepare "$1" "$2"
NEW=$BIN STATUS_TIMEOUT=10 # no node is down while the test asks
expect_content < "$CLUSTER_DIR/content.json"
expect_only 'map(select(.ask != "identity list"))' # the load counts there

load_goes_on() {
    local name
    for name in "${LOAD[@]}"; do
        eventually "more writes" has_grown "$CLUSTER_DIR/$name.sums" "$(size_of "$CLUSTER_DIR/$name.sums")"
    done
}
is_held_at() { # LEVEL
    level_stays "$1"
    eventually "a hold" nodes_show '.holds or .level == .supports'
    load_goes_on
}

for node in 1 2 3; do expect 0 old_conclave upgrade hold "$(data_dir $node)"; done
old_start 1 2 3
lead 3
LOAD=(d e) # one for each group
for name in "${LOAD[@]}"; do canaries_add "$OLD" "$name"; done
holder_start "$OLD" idle 30
is_held_at "$3"

say "a new follower changes nothing"
replace_node 1 new
is_held_at "$3"

say "a new leader raises the level to $RELEASED_LEVEL"
lead 1
eventually "level $RELEASED_LEVEL" nodes_show ".level == $RELEASED_LEVEL"
for node in 2 3; do replace_node $node new; done
is_held_at "$RELEASED_LEVEL"
check_content "at level $RELEASED_LEVEL"

say "a node goes back, and returns"
replace_node 2 old
lead 2
is_held_at "$RELEASED_LEVEL"
replace_node 2 new

say "the upgrade is confirmed"
eventually "the confirmation" ends_with 0 complete conclave upgrade confirm
eventually "the new feature level" nodes_show ".level == .supports and .level > $RELEASED_LEVEL"
load_goes_on
canaries_stop
[ "$(jq -sc 'map(.group) | sort' "$CLUSTER_DIR"/canary-*.log)" = '[0,1]' ] || die "one group had no load"
holder_stop idle
check_content "at the new level"
states_equal
cluster_test_end
