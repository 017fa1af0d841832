#!/usr/bin/env bash
# Kept locks are refused while an old node runs. Afterwards, old clients get them from their keepers, also from a
# leader that has restarted and lost the keeper's address.
#
#   tests/upgrade/kept.sh BUILD
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$1"

old_start 1 2 3
a_leader > /dev/null
for node in 1 2 3; do
    ends_with 1 '12 for kept locks' "$NEW/tests/formats/keeper" kept || die "an old cluster keeps a lock"
    replace_node $node new
done
eventually "the feature level" level_has_risen

start_in_net "$NEW/tests/formats/keeper" kept > "$CLUSTER_DIR/keeper"
eventually "the keeper" grep -q ready "$CLUSTER_DIR/keeper"
eventually "the try of an old client" old_conclave lock kept/unused --try -- true
ends_with 3 'held by' old_conclave lock kept/used --try -- true || die "a used lock does not refuse a try"
for node in 1 2 3; do replace_node $node new; done
expect 0 old_conclave lock kept/shared --timeout 30s -- true
states_equal
cluster_test_end
