#!/usr/bin/env bash
# A node of the released commit has missed so much that it needs a snapshot from a leader of this source tree.
#
#   tests/upgrade/late.sh BUILD
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$@"

old_start 1 2 3
cluster_wait_leader
replace_node 1 new
replace_node 2 new
cluster_stop 3
cluster_wait_leader
# The old shell opens a connection for each line, and would often wait for the stopped node first.
CONCLAVE_ENDPOINTS=$(endpoint 1),$(endpoint 2) put_many 4000 300
old_start 3
eventually "a snapshot for the old node" counter_above 3 node.snapshots_received 0
many_operations "$NEW" after
states_equal
cluster_test_end
