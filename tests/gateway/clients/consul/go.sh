#!/usr/bin/env bash
# The Lock and the Semaphore of Go's package api, across two gateways.
#
#   go.sh BUILD [-test.run NAME]
. "$(dirname "$0")/lib.sh"

needs_programs consul-api
clients_begin "$1"
clients_gateway_start 2
GATEWAYS="$(gateway_address 1) $(gateway_address 2)" run_go_tests consul-api -test.v -test.timeout 8m -test.parallel 16 "${@:2}"
cluster_test_end
