#!/usr/bin/env bash
# Malformed, huge, slow and idle requests to the leader's status port, while a client takes locks.
#
#   tests/monitor/bad_http.sh BUILD udp
. "$(dirname "$0")/lib.sh"
monitored_begin "$@"
leader=$(a_leader)
python3 tests/monitor/bad_http.py "$(status_address "$leader")" &
clients=$!
while kill -0 $clients 2> /dev/null; do
    expect 0 conclave lock steady --timeout 5s -- true
    sleep 0.2
done
wait $clients
for name in refused unanswered evicted timeouts; do answers "$leader" /metrics 200 "^conclave_http_${name}_total [1-9]"; done
cluster_test_end
