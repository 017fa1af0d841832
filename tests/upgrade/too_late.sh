#!/usr/bin/env bash
# Without a hold, the feature level rises by itself. A node that then returns to the released commit must stop, and say
# in its log that it is too old. It must leave its data intact for the new release.
#
#   tests/upgrade/too_late.sh BUILD
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$@"

old_start 1 2 3
cluster_wait_leader
expect 0 conclave put kept value
for node in 1 2 3; do replace_node "$node" new; done
eventually "the new feature level" level_has_risen
if [ "${RELEASES[$RELEASED]}" -ge 12 ]; then
    say "the released command still saves a complete backup"
    expect 0 old_conclave snapshot save "$CLUSTER_DIR/backup"
    conclave snapshot inspect "$CLUSTER_DIR/backup" -w json | json_is '.groups[0].keys == 1' || die "the backup lacks the key"
fi

cluster_stop 3
# It misses entries that its release cannot read.
has_packed() { in_net "$BIN/tests/formats/packer" "packed$RANDOM" && counter_above "$(a_leader)" node.packs 0; }
eventually "a pack" has_packed
old_start 3
logs 3 'this release is too old for the cluster'
cluster_discard 3
replace_node 3 new
ends_with 0 value conclave get kept || die "the key is gone"
states_equal
cluster_test_end
