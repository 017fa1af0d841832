#!/usr/bin/env bash
# File systems that need new blocks to overwrite old ones, and one that is no disk.
#
#   tests/cluster/file_systems.sh BUILD tmpfs|xfs|btrfs
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_NODES=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
needs_root "mounts"
cluster_test_prepare "$1" udp
data=$CLUSTER_DIR/data1 log=$CLUSTER_DIR/node1.log
mkdir "$data"
if [ "$2" = tmpfs ]; then
    mount -t tmpfs none "$data"
else
    truncate -s 320M "$CLUSTER_DIR/image"
    "mkfs.$2" -q "$CLUSTER_DIR/image" > /dev/null 2>&1 || skip "needs mkfs.$2"
    mount -o loop "$CLUSTER_DIR/image" "$data" || skip "cannot mount $2 on a loop device here"
fi
MOUNTS=$data

start_again() {
    cluster_stop 1
    : > "$log"
    cluster_start 1
    eventually "the node to lead" grep -q ': leader, term' "$log"
}
logged() { grep -q -- "$1" "$log" || die "the node has not logged '$1'"; }
finds() { conclave status --check -w json | grep -qw "$1"; } # KIND
no_warning() { ! finds copy_on_write && lacks -E 'warning .*(data1|COPIED|DAMAGED)' "$log" || die "the node warns without reason"; }
copy_files() { mkdir -p "$data/$1" && cp -a --reflink=always "$data"/{wal-*,snapshot-*,log-end,hard-state} "$data/$1"; }
fill_up() {
    local size
    for size in 1M 4k; do
        dd if=/dev/zero of="$data/filler$size" bs=$size oflag=direct status=none 2> /dev/null || true
    done
}
survives_full_disk() {
    fill_up
    seq 300 | sed 's/^/put key /' | conclave shell --fail-at-end > /dev/null
    rm "$data"/filler*
}

[ "$2" = tmpfs ] || start_again
case $2 in
tmpfs) ends_with 1 'is on tmpfs' "$BIN/dataplane/conclaved" --config "$CLUSTER_DIR/node1.ini" || die "no refusal" ;;
btrfs)
    no_warning
    survives_full_disk
    mkdir "$data/copy" && chattr +C "$data/copy" # or it could not share blocks with these files
    copy_files copy
    start_again
    logged 'warning .*Btrfs has shared the blocks'
    cluster_stop 1
    cp --reflink=never "$data/wal-00.seg" "$data/new" && mv "$data/new" "$data/wal-00.seg"
    start_again
    eventually "the finding" finds copy_on_write
    logged 'warning .*Btrfs uses copy-on-write'
    ;;
xfs)
    headline "a start gives the log blocks of its own"
    conclave put first 1 > /dev/null
    copy_files copy
    start_again
    no_warning
    survives_full_disk
    start_again
    no_warning
    [ "$(conclave get first)" = 1 ] || die "the data is gone"

    headline "without room for that, the node warns, and later names the full disk"
    fallocate -l 8M "$data/spare"
    copy_files second
    fill_up
    rm "$data/spare"
    start_again
    logged 'warning .*XFS has shared the blocks'
    rm "$data/filler4k"
    has_stopped() {
        dd if=/dev/zero of="$data/filler4k" bs=4k oflag=direct,append conv=notrunc status=none 2> /dev/null || true
        seq 300 | sed 's/^/put key /' | timeout 2 "$BIN/client/conclave" shell --fail-at-end > /dev/null 2>&1 || true
        grep -q ' error ' "$log"
    }
    eventually "the node to stop" has_stopped
    logged 'because the disk is full'
    cluster_discard 1
    rm "$data"/filler*
    start_again
    no_warning
    ;;
esac
cluster_test_end
