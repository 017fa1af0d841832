#!/usr/bin/env bash
# A node loses data that it has acknowledged, while the only other node with this data is down. First its disk is
# replaced, then its directory is restored from an older copy. The two running nodes must not continue without the
# lost data. When all nodes run again, the cluster must repair the node without help.
#
#   tests/cluster/lost_disk.sh BUILD udp|dpdk [DRIVER]
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

acknowledge() { # WORD
    conclave put acknowledged "$1" > "$CLUSTER_DIR/put"
    cluster_hold "vault/$1"
    token=$(holder_token "vault/$1")
}
check_two_nodes() { # WORD: two of three nodes must give right answers or none
    local got status=0
    got=$(conclave get acknowledged --timeout 1s 2> "$CLUSTER_DIR/error") || status=$?
    [ $status = 7 ] || [ "$got" = "$1" ] || die "the key should be '$1': '$got', exit status $status"
    status=0
    conclave lock "vault/$1" --try --timeout 1s -- true 2> "$CLUSTER_DIR/error" || status=$?
    [ $status = 3 ] || [ $status = 7 ] || die "the lock is held, so exit status 3 or 7 was expected, not $status"
}
# Node $away is down. The other two acknowledge a key and a lock. Then node $victim loses its data.
lose_and_repair() { # WORD, COMMAND that damages the directory of node $victim
    acknowledge "$1"
    cluster_kill "$victim" "$knows"
    "${@:2}"
    cluster_start "$victim" "$away"
    give_time_to_elect "$victim" "$away"
    check_two_nodes "$1"
    say "the log of node $victim while only nodes $victim and $away run:"
    cluster_log "$victim"
    cluster_start "$knows"
    cluster_wait_leader
    [ "$(conclave get acknowledged)" = "$1" ] || die "the key is not what was acknowledged"
    [ "$(holder_token "vault/$1")" = "$token" ] || die "the lock is no longer held with token $token"
    wait_recovered "$victim"
    wait_caught_up "$victim"
    next=$(conclave lock "next/$1" -- printenv CONCLAVE_TOKEN)
    [ "$next" -gt "$token" ] || die "token $next follows token $token"
    say "node $knows runs again, all data is there, and node $victim has recovered"
    states_equal
}

knows=$(a_leader)
victim=$(node_after "$knows")
away=$(node_after "$victim")
states_equal # all three nodes have joined the cluster
cluster_kill "$away"
replace_disk() { rm -rf "$CLUSTER_DIR/data$victim"; }
headline "The disk of node $victim is replaced"
lose_and_repair replaced replace_disk

headline "The directory of node $victim is restored from an older copy"
cluster_stop "$victim"
cp -a "$CLUSTER_DIR/data$victim" "$CLUSTER_DIR/backup"
cluster_start "$victim"
wait_caught_up "$victim"
cluster_kill "$away"
cluster_wait_leader
restore() { rm -rf "$CLUSTER_DIR/data$victim" && cp -a "$CLUSTER_DIR/backup" "$CLUSTER_DIR/data$victim"; }
lose_and_repair restored restore
cluster_test_end
