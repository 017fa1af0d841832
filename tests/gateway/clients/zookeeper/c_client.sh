#!/usr/bin/env bash
# ZooKeeper's C client. c_client.c has the test.
#
#   c_client.sh BUILD
. "$(dirname "$0")/lib.sh"

[ -x "$1/tests/gateway/clients/zookeeper_c_client" ] || skip "this build lacks libzookeeper-st-dev"
clients_begin "$1"
clients_gateway_start 2
"$BIN/tests/gateway/clients/zookeeper_c_client" "$(gateway_address 1)" "$(gateway_address 2)"
cluster_test_end
