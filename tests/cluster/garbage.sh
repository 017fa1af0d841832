#!/usr/bin/env bash
# The nodes get random, truncated, oversized and damaged packets, and packets of other clusters, while they serve a
# client. No node may stop, the state must not change, and each kind of bad packet must have a counter.
#
#   tests/cluster/garbage.sh BUILD udp|dpdk [DRIVER]
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

ledger_start
in_net python3 tests/cluster/garbage.py "$ENDPOINTS" 6000
ledger_stop

has_counted() { # NODE COUNTER...: at least one of them is above 0
    local name
    for name in "${@:2}"; do counter_above "$1" "$name" 0 && return; done
    return 1
}
for node in 1 2 3; do
    for name in frame.bad_magic frame.bad_version frame.bad_length frame.bad_checksum \
        frame.bad_cluster frame.bad_message; do
        eventually "$name of node $node to rise" has_counted "$node" "$name"
    done
    eventually "node $node to count a short packet" has_counted "$node" frame.bad_short port.rx_drop_short
    eventually "node $node to count an oversized packet" has_counted "$node" port.rx_drop_oversize port.rx_drop_fragment
    eventually "node $node to refuse an invalid request" has_counted "$node" node.bad_request node.drop_source node.drop_type
    say "node $node has counted each kind of bad packet"
done
states_equal
cluster_test_end
