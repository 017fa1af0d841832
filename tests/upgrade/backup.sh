#!/usr/bin/env bash
# `snapshot save` of the released commit works with nodes of this source tree, and its backup has everything. The
# release refuses the data of the new level. In the Byzantine mode, a client works during the upgrade.
#
#   tests/upgrade/backup.sh BUILD raft|bft
# shellcheck disable=SC2034 # for cluster_init
if [ "$2" = bft ]; then export CLUSTER_BFT=1; else CLUSTER_NODES=1; fi
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$1" tests/cluster/canary
mapfile -t nodes < <(seq "$CLUSTER_NODES")
backup=$CLUSTER_DIR/backup
choices=(--lock-delay 0s --keep-credentials)
brancher() { in_net "$NEW/tests/formats/brancher" "$@"; }
restore() {
    cluster_stop "${nodes[@]}"
    rm -r "$CLUSTER_DIR"/data?
    expect 0 conclave snapshot restore "$backup" --config "$CLUSTER_DIR/node1.ini" "${choices[@]}"
    cluster_start "${nodes[@]}"
}

old_start "${nodes[@]}"
conclave put early 1 > /dev/null
expect 0 conclave snapshot save "$backup"
[ "$2" = raft ] || canaries_add "$OLD" load
[ "$2" = bft ] || ends_with 0 'nodes run an older release' conclave upgrade confirm || die "$(cat "$CLUSTER_DIR/said")"
[ "$2" = bft ] || expect 0 conclave upgrade hold "$CLUSTER_DIR/data1"
for node in "${nodes[@]}"; do replace_node "$node" new; done
if [ "$2" = raft ]; then
    say "a snapshot whose parts have different levels"
    put_many 1000 1000
    expect 0 conclave snapshot save "$backup"
    sed 's|/data1|/elsewhere|' "$CLUSTER_DIR/node1.ini" > "$CLUSTER_DIR/elsewhere.ini"
    ends_with 0 'upgrade hold' conclave snapshot restore "$backup" --config "$CLUSTER_DIR/elsewhere.ini" "${choices[@]}" ||
        die "a restore ends the hold without a word: $(cat "$CLUSTER_DIR/said")"
    expect 0 conclave upgrade confirm
fi
eventually "the new feature level" level_has_risen
[ "$2" = raft ] || canaries_stop
level=$(status_field 1 level)
expect 0 conclave snapshot save "$backup"

say "the released command saves everything"
expect 0 brancher pausable
[ "$2" = bft ] || expect 0 conclave member rank 1 1
conclave put taken "$(seq -s, 1000)" > /dev/null
results=$(brancher begin taken)
conclave put pinned "$(seq -s, 1000)" > /dev/null
pinned=$(brancher pin pinned)
expect 0 old_conclave snapshot save "$backup"
[ "$2" = bft ] || counter_above 1 node.snapshot_deltas 1 || die "the snapshot has too few parts"
[ "$(conclave snapshot inspect "$backup" -w json | jq '.groups[0].level')" = "$level" ] || die "the level is lost"
restore
expect 0 brancher finish taken "$results"
expect 0 brancher unpin pinned "$pinned"
[ "$(conclave get taken) $(conclave get early)" = '42 1' ] || die "the restored cluster has other keys"
conclave lease list -w json | json_is 'any(.leases[]; .ttl_ms == 3600000)' || die "the pausable lease is lost"
expect 0 old_conclave snapshot save "$backup.later" # the new leader has noted an outage
if [ "$2" = bft ]; then cluster_test_end && exit; fi

say "the released command does not restore what it has saved of a later level"
sed 's|/data1|/unused|' "$CLUSTER_DIR/node1.ini" > "$CLUSTER_DIR/unused.ini"
ends_with 1 'later release' old_conclave snapshot restore "$backup" --config "$CLUSTER_DIR/unused.ini" ||
    die "$(cat "$CLUSTER_DIR/said")"
[ ! -e "$CLUSTER_DIR/unused/hard-state" ] || die "it has restored something"

say "a node of the released commit refuses the new snapshot"
cluster_stop 1
old_start 1
logs 1 'this release is too old'
cluster_discard 1

say "a file of a later version"
python3 - "$backup" << 'PYTHON'
import struct, sys
with open(sys.argv[1], "r+b") as file:
    header, crc = bytearray(file.read(296)), 2**64 - 1
    header[16] = 3
    for byte in header:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (crc & 1) * 0xC96C5795D7870F42
    file.seek(0)
    file.write(header + struct.pack("<Q", crc ^ 2**64 - 1))
PYTHON
ends_with 0 'later release.*not loaded' conclave snapshot inspect "$backup" || die "$(cat "$CLUSTER_DIR/said")"
ends_with 1 'later release.*Nothing was restored' conclave snapshot restore "$backup" --config "$CLUSTER_DIR/node1.ini" \
    "${choices[@]}" || die "$(cat "$CLUSTER_DIR/said")"
cluster_test_end
