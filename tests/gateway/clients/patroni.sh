#!/usr/bin/env bash
# Three PostgreSQL servers under Patroni, each with a gateway of its own. failovers.py has the test.
#
#   patroni.sh BUILD etcd3|zookeeper|consul [KILLS]
case ${2:-} in
etcd3) . "$(dirname "$0")/lib.sh" ;;
zookeeper) . "$(dirname "$0")/zookeeper/lib.sh" ;;
consul) . "$(dirname "$0")/consul/lib.sh" ;;
*) echo "unknown store '${2:-}'; use etcd3, zookeeper or consul" >&2 && exit 2 ;;
esac

needs_programs "$CACHE/python/bin/patroni" initdb
unshare --user true 2> /dev/null || skip "needs the right to create user namespaces"
clients_begin "$1"
clients_gateway_start 2
clients_gateway_start 3
gateways=()
for i in 1 2 3; do gateways+=("$(gateway_address $i)=${GATEWAY_PID[$i]}"); done
PATH=$CACHE/python/bin:$PATH python tests/gateway/clients/failovers.py "$CLUSTER_DIR" "$2" "${3:-10}" "${gateways[@]}"
cluster_test_end
