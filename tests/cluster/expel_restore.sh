#!/usr/bin/env bash
# A removed node stays shut out after a restore and after a recovery, until the operator adds its id again.
#
#   tests/cluster/expel_restore.sh BUILD udp
. "$(dirname "$0")/../harness/lib.sh"
keys_prepare "$1" "$2"
start_all
conclave identity revoke conclave://0xc0c1/node/3 --file keys/node-3/node.pem 2> said
grep -q 'shuts out no node' said || die "revoking a node says: $(cat said)"
cluster_stop 3
change_members conclave member remove 3 --wait 30s
forget_endpoint 3
expect 0 conclave snapshot save backup
for node in 1 2; do set_key $node nodes "1@$(endpoint 1),2@$(endpoint 2)"; done

is_shut_out() {
    rm -rf data2 data3 node?.log
    cluster_start 1 2
    conclave put again 1 > /dev/null
    cluster_start 3
    logs 1 'refused the handshake of node 3 .*from before a restore'
    lacks 'accepted the handshake of node 3' node?.log || die "node 3 has got a ticket"
}

headline "after a recovery"
cluster_kill 1 2
expect 0 conclave cluster recover data1 --yes --lock-delay 0s --keep-credentials
is_shut_out

headline "after a restore"
cluster_kill 1 2 3
rm -r data1
expect 0 conclave snapshot restore backup --config keys/node-1/node.ini --lock-delay 0s --keep-credentials
is_shut_out

headline "the operator can add it"
expect 0 conclave member add "3@$(endpoint 3)" --wait 30s
cluster_test_end
