#!/usr/bin/env bash
# The snapshot files shrink with the state, without a restart and without further writes, and keep the data.
#
#   tests/cluster/disk_returned.sh BUILD udp
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=4MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

taken() { du -mc "$CLUSTER_DIR/data$1"/snapshot-? | awk 'END { print $1 }'; } # NODE
is_large() { [ "$(taken "$1")" -gt $((3 * empty)) ]; }
is_small() { [ "$(taken "$1")" -le $((2 * empty)) ] && [ "$(taken "$1")" -ge $((empty - 2)) ]; }
conclave put kept 1 > /dev/null
wait_caught_up 1
empty=$(taken 1)
put_values 24000 > /dev/null
for node in 1 2 3; do eventually "the files of node $node to grow" is_large $node; done
say "empty $empty MiB, filled $(taken 1) MiB"

headline "two nodes see the deletion, and one learns of it after a restart"
cluster_stop 3
conclave del value/ --prefix > /dev/null
cluster_start 3
for node in 1 2 3; do eventually "the files of node $node to shrink" is_small $node; done
say "afterwards $(taken 1), $(taken 2) and $(taken 3) MiB"

headline "the directories are intact, and do not look restored"
for node in 1 2 3; do cluster_stop $node; done
for node in 1 2 3; do expect 0 conclave doctor "$CLUSTER_DIR/data$node"; done
cluster_start 1 2
[ "$(conclave get kept)" = 1 ] || die "the key is lost"
cluster_start 3
states_equal
cluster_test_end
