# Functions for the tests of monitoring; sourced by each of them.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/../cluster/lib.sh"

status_address() { echo "127.0.0.1:$((20000 + CLUSTER_KEY % 12000 + 40 + $1))"; } # NODE

# monitored_begin BUILD PORT [TEXT]: starts nodes with status ports, and with this text in their configurations.
monitored_begin() {
    local node
    cluster_test_prepare "$1" "$2"
    for node in $(seq "$CLUSTER_NODES"); do
        printf '[status]\nlisten = %s\n%b\n' "$(status_address "$node")" "${3:-}" >> "$CLUSTER_DIR/node$node.ini"
        cluster_start "$node"
    done
    for node in $(seq "$CLUSTER_NODES"); do answers "$node" /health 200 '^ok'; done
}

fetch() { in_net curl -s --noproxy '*' --max-time 20 "http://$(status_address "$1")$2" "${@:3}"; } # NODE PATH [OPTION...]
has_answer() { # NODE PATH STATUS PATTERN
    [ "$(fetch "$1" "$2" -o "$CLUSTER_DIR/said" -w '%{http_code}')" = "$3" ] && grep -Eq -- "$4" "$CLUSTER_DIR/said"
}
answers() { eventually "$3 and '$4' from $2 of node $1" has_answer "$@"; } # NODE PATH STATUS PATTERN

# Leaves a holder and a waiter behind, whose leases last ten minutes.
contend() { # NAME
    local waiter
    cluster_hold "$1"
    start_in_net "$BIN/client/conclave" lock "$1" --ttl 10m > /dev/null 2>&1
    waiter=$!
    eventually "a waiter" ends_with 0 lease conclave queue "$1"
    kill -KILL $waiter
    wait $waiter 2> /dev/null || true
}
