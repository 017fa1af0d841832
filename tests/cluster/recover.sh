#!/usr/bin/env bash
# Two of three disks are lost forever, and an operator starts a new cluster with the third one. All data on that disk
# must be there, and new tokens must be higher than any that the lost disks may have issued.
#
#   tests/cluster/recover.sh BUILD udp|dpdk [DRIVER]
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

keys_there() { [ "$(conclave get key --prefix --keys-only | wc -l)" = 50 ]; }

say "writing keys and a decision; a client holds a lock, and keeps running"
for i in $(seq 50); do conclave put "key$i" "value $i" > /dev/null; done
conclave decide who me > /dev/null
conclave lock held --ttl 10s -- sleep 600 > "$CLUSTER_DIR/holder.log" 2>&1 &
holder=$!
eventually "the lock" lock_is_held held
token=$(conclave lock other -- sh -c 'echo $CONCLAVE_TOKEN')
eventually "all nodes to have the same log" logs_are_equal
kept=$(a_follower)
lost=$(seq 3 | grep -v "^$kept$")
data=$CLUSTER_DIR/data$kept
expect 8 "$BIN/client/conclave" cluster recover "$data" --yes # a node is using it

say "all nodes stop, and only the disk of node $kept is left"
# shellcheck disable=SC2086
cluster_kill 1 2 3
for i in $lost; do mv "$CLUSTER_DIR/data$i" "$CLUSTER_DIR/old$i"; done
before=$(bytes_of "$data")
expect 0 "$BIN/client/conclave" cluster inspect "$data" "$CLUSTER_DIR"/old* -w json
expect 0 "$BIN/client/conclave" cluster recover "$data" --dry-run
grep -q 'keys 5[01]' "$CLUSTER_DIR/said" || die "the number of keys is missing: $(cat "$CLUSTER_DIR/said")"
expect 2 "$BIN/client/conclave" cluster recover "$data" --lock-delay 0s # there is no terminal for the question
expect 2 "$BIN/client/conclave" cluster recover "$data" --yes
expect 10 "$BIN/client/conclave" cluster recover "$CLUSTER_DIR"
[ "$(bytes_of "$data")" = "$before" ] || die "inspect or --dry-run has changed the directory"
expect 0 "$BIN/client/conclave" cluster recover "$data" --yes --lock-delay 0s
sed 's/^/  /' "$CLUSTER_DIR/said"

say "all nodes start, two of them with empty directories"
cluster_start 1 2 3
cluster_wait_leader
eventually "the keys" keys_there
[ "$(conclave get key50)" = "value 50" ] || die "key50 has another value"
[ "$(conclave decided who)" = me ] || die "the decision is missing"
now=$(conclave lock other -- sh -c 'echo $CONCLAVE_TOKEN')
[ "$now" -gt $((token + (1 << 21))) ] || die "token $now is not far above $token"
states_equal

say "the old holder loses its lock, and the next one gets it only afterwards"
conclave lock held --wait 90s -- grep -q lost "$CLUSTER_DIR/holder.log" ||
    die "the lock was not granted again, or its old holder had not stopped: $(cat "$CLUSTER_DIR/holder.log")"
wait "$holder" && die "the old holder has ended with status 0"

node=$(head -n 1 <<< "$lost")
say "node $node starts with its old disk, and must not join the new cluster"
cluster_stop "$node"
mv "$CLUSTER_DIR/data$node" "$CLUSTER_DIR/new$node"
mv "$CLUSTER_DIR/old$node" "$CLUSTER_DIR/data$node"
cluster_start "$node"
give_time_to_elect "$node"
conclave put key51 new > /dev/null
[ "$(status_field "$node" leader)" = 0 ] || die "node $node has joined the new cluster with its old disk"
cluster_stop "$node"
mv "$CLUSTER_DIR/data$node" "$CLUSTER_DIR/old$node"
mv "$CLUSTER_DIR/new$node" "$CLUSTER_DIR/data$node"
cluster_start "$node"
states_equal

say "node $kept continues alone"
cluster_stop 1 2 3
expect 0 "$BIN/client/conclave" cluster recover "$data" --yes --nodes "$kept" --lock-delay 1h -w json
sed -i -E "s/^nodes = .*($kept@[0-9.:]+).*/nodes = \1/" "$CLUSTER_DIR/node$kept.ini"
cluster_start "$kept"
cluster_wait_leader
[ "$(conclave get key51)" = new ] || die "the newest key is missing"
conclave lock other --try -- true 2> "$CLUSTER_DIR/said" && die "a lock was granted during the lock-delay"
grep -q 'closed after a restore' "$CLUSTER_DIR/said" || die "the refusal names no cause: $(cat "$CLUSTER_DIR/said")"
expect 4 conclave lock other --wait 2s -- true
grep -q 'closed after a restore' "$CLUSTER_DIR/said" || die "the end of the wait names no cause: $(cat "$CLUSTER_DIR/said")"
shows_delay() { conclave status -w json | json_is 'any(.problems[]; .kind == "locks_closed")'; }
eventually "status to show the lock-delay" shows_delay
expect 0 conclave cluster open-locks
expect 0 conclave lock other --try -- true
cluster_test_end
