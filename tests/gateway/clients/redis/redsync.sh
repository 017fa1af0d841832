#!/usr/bin/env bash
# Go's redsync: its own test suite, which starts 48 servers, and tests with the instances of one gateway.
#
#   redsync.sh BUILD [-test.run NAME]
. "$(dirname "$0")/lib.sh"

needs_programs redsync-suite redsync-instances
redis_begin "$1"
# The suite's servers have fixed ports, in the range from which the kernel picks ports for connections.
echo 51200-51247 > /proc/sys/net/ipv4/ip_local_reserved_ports
for program in redsync-instances redsync-suite; do
    TMPDIR=$CLUSTER_DIR run_go_tests env --chdir "$CLUSTER_DIR" $program -test.v -test.timeout 8m "${@:2}"
done
cluster_test_end
