#!/usr/bin/env bash
# The gateway of `conclave dev` serves the JSON form of etcd's API, and the installed etcdctl.
#
#   dev.sh BUILD
. "$(dirname "$0")/lib.sh"
. tests/gateway/clients/etcdctl_checks.sh

post() { curl --silent --data "$2" "http://$ETCDCTL_ENDPOINTS/$1" | jq --raw-output "$3"; } # PATH BODY FILTER

check_json() { # "anNvbg==" is "json", and "MQ==" is "1"
    local lock='{"compare": [{"key": "anNvbg==", "target": "CREATE", "result": "EQUAL", "create_revision": 0}],
        "success": [{"request_put": {"key": "anNvbg==", "value": "MQ==", "lease": "7"}}]}'
    must_match '7 600' post v3/lease/grant '{"ID": 7, "TTL": "600"}' '.ID, .TTL'
    must_match true post v3/kv/txn "$lock" .succeeded
    must_match null post v3beta/kv/txn "$lock" .succeeded
    must_match 'MQ== 7 string' post v3/kv/range '{"key": "anNvbg=="}' '.kvs[0] | .value, .lease, (.mod_revision | type)'
    must_match 1 conclave get json
    must_match 600 post v3/lease/keepalive '{"ID": "7"}' .result.TTL
    must_match 1 post v3/kv/deleterange '{"key": "anNvbg=="}' .deleted
    must_match '3 etcdserver: key is not provided' post v3/kv/put '{}' '.code, .message'
}

needs_programs curl
cluster_test_prepare "$1" udp
port=$(endpoint 1 | cut -d: -f2)
export ETCDCTL_ENDPOINTS=127.0.0.1:$((port + 3))
"$BIN/client/conclave" dev --durability memory --base-port "$port" --status-port 0 --etcd-port $((port + 3)) \
    > "$CLUSTER_DIR/dev.log" 2>&1 &
dev=$!
eventually "conclave dev to print a command for etcdctl" grep -qs "etcdctl.*$ETCDCTL_ENDPOINTS" "$CLUSTER_DIR/dev.log"
eventually "the gateway" is_healthy "$ETCDCTL_ENDPOINTS"
check_json
if ETCDCTL=$(command -v etcdctl); then
    for check in keys large_value txn watch lease lock election cluster; do "check_$check"; done
else
    echo "SKIPPED: etcdctl is not installed, so only the JSON form was tested"
fi
stop_process $dev
say passed
