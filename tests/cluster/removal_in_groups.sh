#!/usr/bin/env bash
# `member remove --wait` returns only when all groups have let the member go, because it is stopped next.
#
#   tests/cluster/removal_in_groups.sh BUILD udp
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_GROUPS=2 CLUSTER_NODES=4
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"
for node in 4 3; do
    eventually "node $node to leave" ends_with 0 '^1 .*group=1' conclave member remove $node --wait 90s
    lacks "^$node " "$CLUSTER_DIR/said" || die "node $node is still a member"
done
cluster_test_end
