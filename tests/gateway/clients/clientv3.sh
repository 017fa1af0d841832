#!/usr/bin/env bash
# Go's clientv3, with locks, elections and software transactions.
#
#   clientv3.sh BUILD [-test.run NAME]
. "$(dirname "$0")/lib.sh"

needs_programs clientv3
clients_begin "$1"
run_go_tests clientv3 -test.v -test.timeout 5m "${@:2}"
cluster_test_end
