#!/usr/bin/env bash
# The snapshot files stay within the formula of docs/reference/data-directory.md, for small keys that compress well and for values that
# do not. A backup is as small as the encoded state, however often the keys were written.
#
#   tests/cluster/disk_space.sh BUILD udp
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_NODES=1 CLUSTER_SEGMENT=1MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_prepare "$@"
cluster_start 1
cluster_wait_leader

# Merges wait for 2 s after the last request of a backup, and the formula does not hold meanwhile.
backup_bytes() { conclave snapshot save - | wc -c && sleep 2; }
check_files() { # KEYS PIECES. Sets $backup
    local state=$((96 * $1 + 64 * $2)) allowed taken
    backup=$(backup_bytes)
    allowed=$((3 * state > 8 * backup ? 3 * state : 8 * backup))
    allowed=$(((allowed >> 20) + 14))
    taken=$(du -mc "$CLUSTER_DIR"/data1/snapshot-? | awk 'END { print $1 }')
    say "state $((state >> 10)) KiB, backup $((backup >> 10)) KiB: the files take $taken MiB of at most $allowed"
    [ "$taken" -le "$allowed" ] || die "the files are larger than the manual says"
}
put_small() { seq 100001 160000 | sed 's|.*|put k/& 0123456789|' | conclave shell --fail-at-end > /dev/null; }

put_small
check_files 60000 60000
first=$backup
put_small
check_files 60000 60000
[ "$backup" -lt $((first * 11 / 10)) ] || die "the backup has grown, but the state has not"
for _ in 1 2 3; do put_values 12000 > /dev/null; done
check_files 72000 $((60000 + 17 * 12000))
cluster_test_end
