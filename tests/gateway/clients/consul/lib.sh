# Functions for the tests with Consul's clients; sourced by each of them.
# shellcheck shell=bash
#
# Each test has three nodes in a network namespace of its own. Gateway N has the port 8500 + N.
# With CLIENTS_SERVER=consul a real Consul takes the place of the nodes, and relays take that of the gateways.
# That shows whether a failure is the test's own fault.
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

REAL_PORT=4500
unset "${!CONSUL@}"
export CHECKPOINT_DISABLE=1

uses_consul() { [ "${CLIENTS_SERVER:-}" = consul ]; }

real_server_start() { # PORT [OPTION...]
    needs_programs consul
    consul agent -dev -bind 127.0.0.1 -log-level warn -http-port "$1" -server-port $(($1 + 1)) -serf-lan-port $(($1 + 2)) \
        -serf-wan-port -1 -dns-port -1 -grpc-port -1 -hcl 'disable_update_check = true, connect { enabled = false }' \
        "${@:2}" >> "$CLUSTER_DIR/consul$1.log" 2>&1 &
    # shellcheck disable=SC2034 # for the tests
    REAL_SERVER_PID=$!
    eventually "Consul to start" has_registered "$1"
}
# Until then, it refuses sessions.
has_registered() { # PORT
    [[ $(curl --silent --max-time 5 -H "X-Consul-Token: ${CONSUL_HTTP_TOKEN:-}" \
        "http://127.0.0.1:$1/v1/health/state/passing") == *serfHealth* ]]
}

# The rest replaces the functions for etcd's clients.
gateway_address() { echo "127.0.0.1:$((8500 + $1))"; } # NUMBER

is_healthy() { [[ $(curl --silent --max-time 5 "http://$1/v1/status/leader") == \"?*\"* ]]; } # HOST:PORT

clients_gateway_start() { # NUMBER
    if uses_consul; then
        gateway_spawn "$1" python3 tests/gateway/clients/relay.py "$((8500 + $1)):$REAL_PORT"
    else
        gateway_start "$1" --endpoints "$ENDPOINTS" --listen off --consul-listen "$(gateway_address "$1")"
    fi
    gateway_await_health "$1"
}

clients_begin() { # BUILD
    needs_root "ports that no other server has"
    if uses_consul; then
        cluster_test_prepare "$1" udp
        real_server_start $REAL_PORT
    else
        cluster_test_begin "$1" udp
    fi
    clients_gateway_start 1
    CONSUL_HTTP_ADDR=$(gateway_address 1)
    export CONSUL_HTTP_ADDR
}
