# Functions for the tests with etcd's clients; sourced by each of them.
# shellcheck shell=bash
#
# Each test has three nodes in a network namespace of its own, and its first gateway has the usual port, 2379.
# With CLIENTS_SERVER=etcd a real etcd takes their place. That shows whether a failure is the test's own fault.
. "$(dirname "${BASH_SOURCE[0]}")/../cluster/lib.sh"
. tests/clients/cache.sh

declare -A GATEWAY_PID
# Clients do not repeat a write that has timed out. So a busy processor or disk must not cause elections.
export CLUSTER_PROFILE=wide-area TEST_DURABILITY=memory
export no_proxy='*'
unset "${!ETCD@}"

needs_programs() {
    local program
    for program in "$@"; do
        command -v "$program" > /dev/null || skip "$program is not installed; ./scripts/test --clients tries to install it"
    done
}
uses_etcd() { [ "${CLIENTS_SERVER:-}" = etcd ]; }
is_healthy() { curl --silent --fail --max-time 5 "http://$1/health" > /dev/null; } # HOST:PORT
gateway_address() { echo "127.0.0.1:$((2369 + 10 * $1))"; } # NUMBER

clients_begin() { # BUILD
    needs_root "ports that no other server has"
    if uses_etcd; then
        cluster_test_prepare "$1" udp
        etcd_start 4379 "$(gateway_address 1)"
    else
        cluster_test_begin "$1" udp
    fi
    gateway_start 1
    ETCDCTL_ENDPOINTS=$(gateway_address 1)
    export ETCDCTL_ENDPOINTS
}

etcd_start() { # PORT [ADDRESS-FOR-CLIENTS [OPTION...]]: a real etcd
    local url=http://127.0.0.1:$1 peer=http://127.0.0.1:$(($1 + 1))
    needs_programs "$CACHE/bin/etcd"
    etcd --data-dir "$CLUSTER_DIR/etcd$1" --unsafe-no-fsync --logger zap --log-level error --listen-client-urls "$url" \
        --advertise-client-urls "http://${2:-127.0.0.1:$1}" --listen-peer-urls "$peer" \
        --initial-advertise-peer-urls "$peer" --initial-cluster "default=$peer" "${@:3}" >> "$CLUSTER_DIR/etcd$1.log" 2>&1 &
    eventually "etcd to start" is_healthy "127.0.0.1:$1"
}

gateway_start() { # NUMBER [OPTION...]
    local address command
    address=$(gateway_address "$1")
    command=("$BIN/gateway/program/conclave-gateway" --endpoints "$ENDPOINTS" --listen "$address" "${@:2}")
    ! uses_etcd || command=(etcd gateway start --endpoints 127.0.0.1:4379 --listen-addr "$address")
    "${command[@]}" >> "$CLUSTER_DIR/gateway$1.log" 2>&1 &
    GATEWAY_PID[$1]=$!
    eventually "gateway $1 to start" is_healthy "$address"
}

run_pytest() { # ENVIRONMENT CLIENT ARGUMENT...: CLIENT is the name in expected_failures.txt
    env --chdir "$CLUSTER_DIR" "$CACHE/$1/bin/pytest" -p expected_failures --client "$2" -c /dev/null --rootdir . \
        -p no:cacheprovider --quiet --disable-warnings --tb short -r fEs "${@:3}"
}

kill_process() { # ID
    kill -KILL "$1"
    wait "$1" 2> /dev/null || true
}

clients_end() {
    local number
    for number in "${!GATEWAY_PID[@]}"; do
        is_healthy "$(gateway_address "$number")" || die "gateway $number is not healthy at the end"
    done
    cluster_test_end
}
