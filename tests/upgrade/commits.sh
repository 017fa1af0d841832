#!/usr/bin/env bash
# Commits, large values, keys that expire and long leases are refused while an old node runs, and work when the level has
# risen. A node that gets them in a snapshot has the same state, and old clients never get a part of a large value.
#
#   tests/upgrade/commits.sh BUILD
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$1"
large=$CLUSTER_DIR/large
seq 20000 > "$large"

# Prints how many of the new things work.
try_all() {
    local working=0
    ! conclave put large "@$large" > /dev/null 2>&1 || working=$((working + 1))
    ! conclave put brief value --ttl 100ms > /dev/null 2>&1 || working=$((working + 1))
    ! conclave txn 'del-range a b' > /dev/null 2>&1 || working=$((working + 1))
    ! conclave lease grant 48h > /dev/null 2>&1 || working=$((working + 1))
    echo $working
}

old_start 1 2 3
a_leader > /dev/null
for node in 1 2; do replace_node $node new; done
for leader in 3 1; do
    conclave member lead $leader > /dev/null
    [ "$(try_all)" = 0 ] || die "something new works while an old node runs and node $leader leads"
done
states_equal

replace_node 3 new
eventually "the new feature level" level_has_risen
cluster_stop 2
[ "$(try_all)" = 4 ] || die "something new does not work at the new level"
conclave put lasting value --ttl 1h > /dev/null
eventually "the end of a key" ends_with 10 '' conclave get brief
takes_snapshots "$(a_leader)"
cluster_start 2
wait_caught_up 2
states_equal
conclave member lead 2 > /dev/null
[ "$(conclave get large)" = "$(cat "$large")" ] || die "the large value has changed"

[ "$(old_conclave get lasting)" = value ] || die "an old client can't read a key that expires"
! old_conclave get large > "$CLUSTER_DIR/read" 2> /dev/null && [ ! -s "$CLUSTER_DIR/read" ] ||
    die "an old client has read a large value"
old_conclave put large small > /dev/null
[ "$(conclave get large)" = small ] || die "an old client can't replace a large value"
cluster_test_end
