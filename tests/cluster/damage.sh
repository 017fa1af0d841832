#!/usr/bin/env bash
# Data on the disk of a stopped node is damaged: the end of its log, the middle of its log, or one copy of term and
# vote. The node drops entries that were not acknowledged, or gets the missing ones from the other nodes before it
# votes again. No acknowledged change may be lost.
#
#   tests/cluster/damage.sh BUILD udp|dpdk [DRIVER]
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

damages=0
overwrite() { # FILE OFFSET BYTES
    damages=$((damages + 1))
    noise "$3" $damages | dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}
# The offset of the last 4 KiB block that contains data.
last_block() {
    python3 - "$1" << 'PY'
import sys
data = open(sys.argv[1], "rb").read()
at = len(data) - 4096
while at > 0 and not data[at:at + 4096].strip(b"\0"):
    at -= 4096
print(at)
PY
}
newest_segment() { # NODE
    ls -t "$CLUSTER_DIR/data$1"/wal-*.seg | head -n 1
}
# A node counts as faulty until it votes again, and the cluster tolerates only one such node.
start_and_recover() { # NODE
    cluster_start "$1"
    wait_caught_up "$1"
    wait_recovered "$1"
}

ledger_start
wait_commits 1000
node=$(a_follower)
wait_caught_up "$node"
say "node $node: the end of its log is damaged"
cluster_kill "$node"
segment=$(newest_segment "$node")
at=$(last_block "$segment")
overwrite "$segment" $((at + 100)) 64
start_and_recover "$node"

node=$(a_follower)
say "node $node: the middle of its log is damaged"
cluster_kill "$node"
segment=$(newest_segment "$node")
at=$(($(last_block "$segment") / 2 / 4096 * 4096))
overwrite "$segment" $((at + 40)) 200
start_and_recover "$node"

node=$(a_follower)
say "node $node: one copy of term and vote is damaged"
cluster_kill "$node"
overwrite "$CLUSTER_DIR/data$node/hard-state" 16 64
start_and_recover "$node"

# Damage to the newest batch looks like an interrupted write, so the node drops that batch. No data is lost if
# another node that votes has the batch. So this test waits until all logs are equal. docs/internals/storage-format.md, "What a
# disk cannot tell", explains the other case.
say "the end of the leader's log is damaged, and all nodes restart"
node=$(a_leader)
kill -STOP "$LEDGER"
eventually "all nodes to have the same log" logs_are_equal
cluster_kill "${ALL_NODES[@]}"
segment=$(newest_segment "$node")
at=$(last_block "$segment")
overwrite "$segment" $((at + 100)) 64
cluster_start "${ALL_NODES[@]}"
cluster_wait_leader
kill -CONT "$LEDGER"
wait_caught_up "$node"

any_logs 'DAMAGED\|dropped [0-9]* bytes of an unfinished write'
ledger_stop
states_equal
cluster_test_end
