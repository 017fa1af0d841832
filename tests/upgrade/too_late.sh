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

cluster_stop 3
old_start 3
logs 3 'this release is too old for the cluster'
cluster_discard 3
replace_node 3 new
ends_with 0 value conclave get kept || die "the key is gone"
states_equal
cluster_test_end
