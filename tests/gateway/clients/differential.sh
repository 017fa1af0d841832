#!/usr/bin/env bash
# The same random requests get the same replies from a gateway and from a real etcd.
#
#   differential.sh BUILD [--seed N] [--requests N]
. "$(dirname "$0")/lib.sh"

needs_programs differential
clients_begin "$1"
etcd_start 5379
differential --etcd 127.0.0.1:5379 --gateway "$ETCDCTL_ENDPOINTS" "${@:2}"
cluster_test_end
