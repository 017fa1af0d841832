#!/usr/bin/env bash
# Three PostgreSQL servers under Patroni, each with a gateway of its own. failovers.py has the test.
#
#   patroni.sh BUILD [KILLS]
. "$(dirname "$0")/lib.sh"

needs_programs "$CACHE/python/bin/patroni" initdb
unshare --user true 2> /dev/null || skip "needs the right to create user namespaces"
clients_begin "$1"
gateway_start 2
gateway_start 3
gateways=()
for i in 1 2 3; do gateways+=("$(gateway_address $i)=${GATEWAY_PID[$i]}"); done
PATH=$CACHE/python/bin:$PATH python tests/clients/failovers.py "$CLUSTER_DIR" "${2:-10}" "${gateways[@]}"
clients_end
