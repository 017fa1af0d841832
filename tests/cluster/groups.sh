#!/usr/bin/env bash
# Two groups on each node, with a ledger for each group, while nodes are killed: first the leaders, then all three
# nodes. No acknowledged change may be lost, tokens must rise, and no other client may get a lock that is held.
#
#   tests/cluster/groups.sh BUILD udp|dpdk [DRIVER]
export CLUSTER_GROUPS=2
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

both_commit() { wait_commits 100 0; wait_commits 100 1; }

ledger_start 0
ledger_start 1
# One lock in each group, held until the end of the test.
for name in b a; do
    start_in_net "$BIN/client/conclave" lock "$name" --ttl 10m > "$CLUSTER_DIR/$name"
    HOLDERS="${HOLDERS:-} $!"
done
held() { grep -qs "name=$1" "$CLUSTER_DIR/$1"; }
for name in b a; do eventually "a grant of $name" held "$name"; done

for group in 0 1; do
    leader=$(a_leader $group)
    say "killing the leader of group $group, node $leader"
    cluster_kill "$leader"
    both_commit
    cluster_start "$leader"
    wait_caught_up "$leader"
    both_commit
done
say "killing all three nodes"
cluster_kill 1 2 3
cluster_start 1 2 3
both_commit

for name in b a; do
    status=0
    conclave lock "$name" --try -- echo "$name was free" 2> /dev/null || status=$?
    [ $status = 3 ] || die "$name is held, so exit status 3 was expected for another client, not $status"
done
# shellcheck disable=SC2086
kill $HOLDERS
# shellcheck disable=SC2086
wait $HOLDERS || die "a holder lost its lock"

ledger_stop
states_equal
cluster_test_end
