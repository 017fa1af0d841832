#!/usr/bin/env bash
# A sector of a snapshot, then one of a log, is damaged under a running node. The scrub must find and repair both.
# `doctor`, `wal inspect` and `snapshot` must explain damaged files, and change nothing.
#
#   tests/cluster/scrub.sh BUILD udp
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_prepare "$@"
data=$CLUSTER_DIR/data3
sed -i '/^segments/a scrub = 200ms' "$CLUSTER_DIR/node3.ini"
cluster_start "${ALL_NODES[@]}"
cluster_wait_leader

damage() { noise 4096 "$2" | dd of="$1" iflag=fullblock bs=4096 seek="$2" conv=notrunc,fsync status=none; }
# The node may write a snapshot while the damage is done, so only a whole pass without damage proves the repair. Of
# three passes, the first may have begun earlier, and a new snapshot may cut one short.
await_whole_pass() {
    eventually "three passes of the scrub" counter_above 3 node.scrub_passes $(($(counter 3 node.scrub_passes) + 2))
}
is_clean() {
    local damage
    damage=$(counter 3 node.scrub_damage)
    await_whole_pass
    [ "$(counter 3 node.scrub_damage)" = "$damage" ]
}
# A regular snapshot can replace the damaged part before the scrub reads it. Only then is the damage done again.
is_found() { # COMMAND that damages
    local found snapshots
    found=$(counter 3 node.scrub_damage) snapshots=$(counter 3 node.snapshots)
    "$@"
    await_whole_pass
    counter_above 3 node.scrub_damage "$found" && return
    counter_above 3 node.snapshots "$snapshots" || die "the scrub has not found the damage"
    return 1
}
must_repair() { # COMMAND that damages
    is_found "$@" || is_found "$@" || die "the scrub has not found the damage in two tries"
    eventually "the repair" is_clean
    cluster_stop 3
    expect 0 conclave doctor "$data"
    cluster_start 3
    wait_caught_up 3
}
# The block of a batch in the middle of node 3's newest entries.
damage_log() {
    local file end
    for i in $(seq 20); do conclave put late "$i" > /dev/null; done
    eventually "all nodes to have the same log" logs_are_equal
    file=$(find "$data" -name 'wal-*' -printf '%T@ %p\n' | sort -n | tail -n 1 | cut -d' ' -f2)
    end=$({ conclave wal inspect "$file" -w json 2> /dev/null || true; } |
        jq '[.runs[] | select(.state == "intact")][-1] | (.offset + .bytes) / 4096')
    damage "$file" $((end > 5 ? end - 5 : 0))
    damaged=$file
}
damage_snapshots() { for file in "$data"/snapshot-?; do [ ! -s "$file" ] || damage "$file" 2; done; }

put_values 600 > /dev/null
eventually "a snapshot on node 3" counter_above 3 node.snapshots 0
eventually "a pass of the scrub" counter_above 3 node.scrub_passes "$(counter 3 node.scrub_passes)"
[ "$(counter 3 node.scrub_damage)" = 0 ] || die "the scrub reports intact files"
say "damage in the snapshot"
must_repair damage_snapshots
say "damage in the log"
must_repair damage_log
grep -q 'found damaged data' "$CLUSTER_DIR/node3.log" || die "the node's log does not name the damage"

say "the directory of a stopped node"
expect 8 conclave doctor "$data"
sed -i 's/^scrub = .*/scrub = 0s/' "$CLUSTER_DIR/node3.ini"
cluster_stop 3
dd if=/dev/zero of="$data/log-end" bs=512 count=1 conv=notrunc status=none
expect 14 conclave doctor "$data"
said 'log-end is damaged'
cluster_start 3
wait_caught_up 3
grep -q 'DAMAGED *log-end is damaged' "$CLUSTER_DIR/node3.log" || die "the node's log does not name log-end"
eventually "node 3 to vote again" conclave member ok-to-stop 1
damage_log
cluster_stop 3
before=$(bytes_of "$data")
expect 14 conclave doctor "$data"
said 'the other nodes can repair it'
expect 14 conclave wal inspect "$damaged"
said '^damaged'
expect 14 conclave wal inspect "$damaged" --entries
said 'operation=put name=late'
expect 10 conclave wal inspect "$data/members"
expect 10 conclave doctor "$CLUSTER_DIR"
[ "$(bytes_of "$data")" = "$before" ] || die "the directory has changed"
cluster_start 3

say "backups that cannot be used"
backup=$CLUSTER_DIR/backup
cluster_hold printer
start_in_net "$BIN/client/conclave" watch late > "$CLUSTER_DIR/watch.out" 2>&1
watcher=$!
is_watched() { conclave put late 20 > /dev/null && grep -q late "$CLUSTER_DIR/watch.out"; }
eventually "the watch to begin" is_watched
expect 0 conclave snapshot save "$backup"
expect 1 conclave snapshot save "$CLUSTER_DIR"
expect 1 conclave snapshot save "$CLUSTER_DIR/absent/backup"
head -c 5000 "$backup" > "$backup.short"
cp "$backup" "$backup.damaged"
damage "$backup.damaged" 1
for file in "$backup.short" "$backup.damaged" "$data/members" /dev/null; do expect 14 conclave snapshot inspect "$file"; done
expect 8 conclave snapshot restore "$backup" --config "$CLUSTER_DIR/node1.ini" # its node runs
cluster_stop "${ALL_NODES[@]}"
expect 8 conclave snapshot restore "$backup" --config "$CLUSTER_DIR/node1.ini"
said 'has the data of a node'

say "a restore without leases ends a running watch"
rm -r "$CLUSTER_DIR"/data?
expect 14 conclave snapshot restore "$backup.damaged" --config "$CLUSTER_DIR/node1.ini"
expect 0 conclave snapshot restore "$backup" --config "$CLUSTER_DIR/node1.ini" --drop-leases --lock-delay 0s \
    --keep-credentials
cluster_start "${ALL_NODES[@]}"
[ "$(conclave get late)" = 20 ] && lock_is_free printer || die "the key is missing, or the lock is there"
eventually "the watch to end" eval "! kill -0 $watcher 2> /dev/null"
expect 12 wait $watcher
states_equal
cluster_test_end
