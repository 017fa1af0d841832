#!/usr/bin/env bash
# The disk stalls while ext4 writes its journal, which blocks even a submission to io_uring. With either of the
# settings that the manual names, the node keeps answering.
#
#   tests/cluster/stalled_disk.sh BUILD worker|separate
# shellcheck disable=SC2034 # for lib.sh
CLUSTER_NODES=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
[ "$2" != worker ] || CLUSTER_SUBMIT=worker
[ "$2" != separate ] || CLUSTER_PIN='split'
. "$(dirname "$0")/../harness/lib.sh"
needs_root "mounts"
cluster_test_prepare "$1" udp

# The node's file system is a file in another one. Freezing that one stalls the device.
small_disk 0 100
outer=$CLUSTER_DIR/data0 data=$CLUSTER_DIR/data1
truncate -s 80M "$outer/image"
mkfs.ext4 -q -b 4096 -E lazy_itable_init=0,lazy_journal_init=0 "$outer/image"
mkdir "$data"
mount -o loop "$outer/image" "$data"
MOUNTS="$data $MOUNTS"
cluster_start 1
conclave put before 1 > /dev/null
sleep 0.1 # for the write that marks the end of the log

FROZEN=$outer
touch "$data"/wal-* # their inodes are part of the next commit
fsfreeze -f "$outer"
sync "$data/wal-00.seg" &
commit=$!
sleep 0.2
conclave put during 1 --timeout 500ms > /dev/null 2>&1 && die "the disk does not stall"
[[ $? == [67] ]] || die "the put has failed for another reason than a timeout"
wait_for 20 "the node to answer while its disk stalls" answers_status 1
fsfreeze -u "$outer"
wait $commit
conclave put after 1 > /dev/null
cluster_test_end
