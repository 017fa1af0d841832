#!/usr/bin/env bash
# Tickets survive a crash of all nodes, and a node can do without its file ticket-keys.
#
#   tests/cluster/ticket_keys.sh BUILD udp|dpdk NODES GROUPS
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_NODES=$3 CLUSTER_GROUPS=$4
. "$(dirname "$0")/../harness/lib.sh"
keys_prepare "$1" "$2"
start_all
crash_all() { # [COMMAND...] runs while the nodes are down
    cluster_kill "${ALL_NODES[@]}"
    "$@"
    cluster_start "${ALL_NODES[@]}"
    canary_works
}
# The offsets are those of struct keyring_file.
KEYS_AT=840 KEYS_BYTES=5120 SLOTS_AT=464 SLOT_BYTES=24
slots_of() { od -An -v -tu8 -w$SLOT_BYTES -j$SLOTS_AT -N$((15 * SLOT_BYTES)) "$1" | awk '$1 != 0' | wc -l; }
files_are_complete() {
    local file count=0
    for file in data*/ticket-keys data*/group-*/ticket-keys; do
        [ -e "$file" ] && [ "$(slots_of "$file")" -ge $((CLUSTER_NODES > 1 ? CLUSTER_NODES - 1 : 1)) ] && count=$((count + 1))
    done
    [ $count = $((CLUSTER_NODES * CLUSTER_GROUPS)) ]
}

headline "no client brings a ticket to a group that can't open it"
eventually "each group of each node to store its keys" files_are_complete
before=$(counter_sum security.bad_ticket)
for name in a b c d e f; do conclave put $name 1 > /dev/null; done
[ "$(counter_sum security.bad_ticket)" = "$before" ] || die "a valid client was refused"

headline "after a crash of all nodes, a client needs no handshake"
canary_start
mv canary.pem kept.pem # so it can't make one
for round in 1 2; do
    crash_all
    eventually "all nodes to answer in round $round" all_agree_on group
    [ "$(counter_sum security.bad_ticket)" = 0 ] || die "a node has refused a ticket"
done
mv kept.pem canary.pem

headline "the keys are encrypted, and no backup has them"
[ "$(stat -c %a data1/ticket-keys)" = 600 ] || die "others can read the file"
# Most places for keys are empty, so plain ones would be easy to compress.
[ "$(tail -c +$((KEYS_AT + 1)) data1/ticket-keys | head -c $KEYS_BYTES | gzip | wc -c)" -gt $KEYS_BYTES ] || die "the keys are plain"
conclave snapshot save backup > /dev/null
grep -q CNLKEYS1 data1/ticket-keys || die "the file begins with another word"
lacks -q CNLKEYS1 backup || die "the backup has the file"
lacks -E '[0-9a-fA-F]{32}|[0-9a-zA-Z+=]{40}' node*.log || die "this looks like a key"

headline "a file that is damaged, missing or another node's costs only handshakes"
UNUSABLE='cannot use its file ticket-keys'
damage() { for node in "${ALL_NODES[@]}"; do printf XXXXXXXX | dd of="data$node/ticket-keys" bs=1 seek=2000 conv=notrunc status=none; done; }
crash_all damage
logs 1 "$UNUSABLE"
eventually "new files" files_are_complete
crash_all find . -name ticket-keys -delete
eventually "new files" files_are_complete
crash_all truncate -s 100 data1/ticket-keys
if [ "$CLUSTER_NODES" -gt 1 ]; then
    eventually "new files" files_are_complete
    : > node2.log
    crash_all cp data1/ticket-keys data2/
    logs 2 "$UNUSABLE"
fi
canary_stop
[ "$2" = udp ] || { cluster_test_end && exit; }

headline "a recovered cluster and a restored one work"
shell_start "$CONCLAVE_CREDENTIALS"
cluster_kill "${ALL_NODES[@]}"
for node in "${ALL_NODES[@]:1}"; do rm -r "data$node"; done
expect 0 conclave cluster recover data1 --yes --lock-delay 0s --keep-credentials
: > node1.log
start_all
shell_writes || die "after the recovery: $(cat shell.log)"
cluster_kill "${ALL_NODES[@]}"
rm -r data*
expect 0 conclave snapshot restore backup --config keys/node-1/node.ini --lock-delay 0s --keep-credentials
start_all
# A change would be repeated during the new handshake. Its session is gone, so it would end as unknown.
before=$(size_of shell.log)
echo "get shell" >&"$SHELL_INPUT"
eventually "the shell to read" has_grown shell.log "$before"
shell_writes || die "after the restore: $(cat shell.log)"
lacks "$UNUSABLE" node1.log || die "node 1 warns of its file"
eventually "new files" files_are_complete
states_equal
cluster_test_end
