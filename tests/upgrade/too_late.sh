#!/usr/bin/env bash
# Without a hold, the feature level rises by itself. A node that then returns to the released commit must stop, and say
# in its log that it is too old. It must leave its data intact for the new release.
#
#   tests/upgrade/too_late.sh BUILD
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$@"
refuses_to_found() { [[ $(conclave cluster init --wait 100ms 2>&1) == *"No cluster was founded. Node 3 runs release"* ]]; }

say "no cluster is founded beside a node of that commit"
sed -i 's/^bootstrap = on/bootstrap = off/' "$(cluster_config_file 1)" "$(cluster_config_file 2)"
cluster_start 1 2
old_start 3
eventually "the refusal" refuses_to_found
cluster_stop 1 2 3
sed -i 's/^bootstrap = off/bootstrap = on/' "$(cluster_config_file 1)" "$(cluster_config_file 2)"
for node in 1 2 3; do rm -r "$(data_dir "$node")"; done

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
