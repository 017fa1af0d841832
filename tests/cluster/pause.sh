#!/usr/bin/env bash
# The leader is paused for at least five seconds (SIGSTOP). The other nodes must elect a new leader. When the old
# leader continues, it must not act as the leader, and must not end leases that were renewed in the meantime.
#
#   tests/cluster/pause.sh BUILD udp|dpdk [DRIVER]
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

ledger_start
old=$(a_leader)
say "pausing the leader, node $old, for at least 5 s"
cluster_signal STOP "$old"
sleep 5 &
pause=$!
has_new_leader() { new=$(a_leader) && [ "$new" != "$old" ]; } # its threads stop a moment after the signal
eventually "another leader" has_new_leader
say "node $new is the new leader"
token=$(conclave lock pause/while-stopped --ttl 10m --wait 90s -- printenv CONCLAVE_TOKEN)
say "it has granted a lock with token $token"
wait $pause
cluster_signal CONT "$old"
wait_caught_up "$old"
wait_commits 200
in_bft || [ "$(counter "$old" raft.terms_led)" -ge 1 ] || die "node $old never led"
ledger_stop
states_equal
cluster_test_end
