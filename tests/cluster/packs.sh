#!/usr/bin/env bash
# Under load, the leader writes packs. They must survive a crash of all nodes, and the offline tools must read them.
#
#   tests/cluster/packs.sh BUILD udp|dpdk [DRIVER]
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

has_packs() {
    in_net "$BIN/bench/conclave-bench" -e "$ENDPOINTS" --mix put -c 256 -t 0.05 --warm 0 > /dev/null
    counter_above "$(a_leader)" node.packs 0
}

say "writing until the log has packs, and killing all nodes"
eventually "packs" has_packs
revision=$(conclave put last one -w json | jq .revision)
eventually "all nodes to have the same log" logs_are_equal
cluster_kill 1 2 3

say "wal inspect lists each command, and cluster inspect executes them"
for file in "$CLUSTER_DIR"/data1/wal-*.seg; do conclave wal inspect "$file" --entries -w json || true; done \
    > "$CLUSTER_DIR/entries" 2> /dev/null
json_is 'all(.operation != "unknown") and any(group_by(.index)[]; length > 1)' -s "$CLUSTER_DIR/entries" ||
    die "wal inspect does not show the commands of packs"
expect 0 "$BIN/client/conclave" cluster inspect "$CLUSTER_DIR/data1"

say "after the restart, revisions are the same and go on"
cluster_start 1 2 3
cluster_wait_leader
[ "$(conclave put last two -w json | jq .revision)" -gt "$revision" ] || die "the revision has not risen"
states_equal
cluster_test_end
