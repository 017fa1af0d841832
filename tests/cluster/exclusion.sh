#!/usr/bin/env bash
# Six programs use libconclave to exclude each other, while 15 % of their datagrams are lost or late. There must never
# be more holders than allowed, and at the end all nodes must have the same state.
#
#   tests/cluster/exclusion.sh BUILD udp|dpdk [DRIVER]      EXCLUSION_SECONDS=N sets the duration (default 10)
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"

in_net "$BIN/tests/cluster/exclusion" "$ENDPOINTS" "${EXCLUSION_SECONDS:-10}" $CLUSTER_PATIENCE | sed 's/^/  /'
states_equal
cluster_test_end
