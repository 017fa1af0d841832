#!/usr/bin/env bash
# What an operator is told after mistyped changes of members, and about nodes that take no part.
#
#   tests/cluster/mistakes.sh BUILD udp
# shellcheck disable=SC2034 # cluster_config reads them
CLUSTER_SEGMENT=1MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"
omits() { lacks -q "$1" "$CLUSTER_DIR/said" || die "'$1' in: $(cat "$CLUSTER_DIR/said")"; }
check_says() { conclave status --check > "$CLUSTER_DIR/said" 2>&1 || true; grep -q "$1" "$CLUSTER_DIR/said"; }
unused=127.7.7.8:$(endpoint 1 | cut -d: -f2)
await_level 7
await_health

say "the wrong node is being replaced"
expect 4 conclave member replace 1 --with 66@"$unused" --wait 1ms
expect 8 conclave member replace 3 --with 66@"$unused"
said "Node 66 is already replacing node 1.*conclave member remove 66"
expect 8 conclave member replace 1 --with 66@"127.7.7.9:${unused#*:}"
said "conclave member move"
expect 0 conclave member remove 66 --wait 90s

say "an id that was never a member"
expect 0 conclave member remove 66
expect 8 conclave member remove 33

say "a follower and the leader get a wrong address while they run"
for node in "$(a_follower)" "$(a_leader)"; do
    # A node that is late seems to have left already.
    eventually "the move to wait for node $node" ends_with 4 "waits for the node to leave its old address" \
        conclave member move "$node" "$unused" --wait 1ms
    expect 0 conclave member move "$node" "$(endpoint "$node")" --wait 90s
    omits "old address"
done

say "the directory of a learner needs a list of voters"
learner=127.7.7.8:$(endpoint 2 | cut -d: -f2)
sed "s/^id = 3/id = 4/; s|/data3|/data4|; s/^nodes.*/&, 4@$learner/" "$CLUSTER_DIR/node3.ini" > "$CLUSTER_DIR/node4.ini"
expect 0 conclave member add 4@"$learner" --learner --no-wait
conclave put after 1 > /dev/null
cluster_start 4
has_key() { [ "$(CONCLAVE_ENDPOINTS=$learner status_field 4 keys)" = 1 ]; }
eventually "the learner to catch up" has_key
cluster_stop 4
expect 2 conclave cluster recover "$CLUSTER_DIR/data4" --dry-run
said "node 4, which was not a voter"
expect 0 conclave member remove 4 --wait 90s

say "a removed node has no trouble with its network"
change_members conclave member remove 3 --wait 90s
eventually "node 3 to learn of its removal" check_says "has been removed"
omits "Node 3 .*network"
cluster_test_end
