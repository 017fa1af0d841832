#!/usr/bin/env bash
# Malformed, huge, slow and idle requests to the leader's status port, while a client takes locks.
#
#   tests/monitor/bad_http.sh BUILD udp
. "$(dirname "$0")/../harness/lib.sh"
monitored_begin "$@"
leader=$(a_leader)
python3 tests/monitor/bad_http.py "$(status_address "$leader")" &
clients=$!
while kill -0 $clients 2> /dev/null; do
    expect 0 conclave lock steady --timeout 5s -- true
    sleep 0.2
done
wait $clients
for name in refused unanswered evicted timeouts; do port_answers "$leader" /metrics 200 "^conclave_http_${name}_total [1-9]"; done

say "the port recovers from a lack of descriptors"
pid=${CLUSTER_PID[$leader]}
limit=$(prlimit --pid "$pid" --nofile --output SOFT --noheadings)
prlimit --pid "$pid" --nofile=$(($(find "/proc/$pid/fd" -mindepth 1 | wc -l) + 3)):
python3 -c 'import socket, sys, time
connections = [socket.create_connection(sys.argv[1].split(":")) for _ in range(8)]
time.sleep(0.5)' "$(status_address "$leader")"
prlimit --pid "$pid" --nofile=$((limit)):
port_answers "$leader" /livez 200 '^ok'
cluster_test_end
