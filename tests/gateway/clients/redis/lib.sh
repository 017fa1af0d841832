# Functions for the tests with Redis' clients; sourced by each of them.
# shellcheck shell=bash
#
# Each test has three nodes in a network namespace of its own, and a gateway with three instances at the ports 6379 to
# 6381. With CLIENTS_SERVER=redis three real Redis servers take their place. That shows whether a failure is the test's
# own fault.
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

HERE=$PWD/tests/gateway/clients/redis
unset "${!REDIS@}"

uses_redis() { [ "${CLIENTS_SERVER:-}" = redis ]; }
accepts() { (: < "/dev/tcp/127.0.0.1/$1") 2> /dev/null; } # PORT

# Some suites start servers themselves. So this also provides a command redis-server of the chosen kind.
redis_begin() { # BUILD
    local port
    needs_root "ports that no other server has"
    if uses_redis; then
        needs_programs redis-check-rdb
        cluster_test_prepare "$1" udp
        # Debian's redis-tools has the server under this name.
        provide_server "$(command -v redis-check-rdb)"
        for port in 6379 6380 6381; do
            redis-server --bind 127.0.0.1 --port $port --save '' --dir "$CLUSTER_DIR" > "$CLUSTER_DIR/redis$port.log" &
            eventually "Redis to start" accepts $port
        done
    else
        cluster_test_begin "$1" udp
        provide_server "$HERE/redis_server.py"
        export GATEWAY=$BIN/gateway/program/conclave-gateway CONCLAVE_ENDPOINTS=$ENDPOINTS
        open_gateway_start 1 --redis-listen 127.0.0.1:6379 --redis-instances 3 --redis-flush on
    fi
}

provide_server() { # PROGRAM
    mkdir "$CLUSTER_DIR/bin"
    ln -s "$1" "$CLUSTER_DIR/bin/redis-server"
    PATH=$CLUSTER_DIR/bin:$PATH
}
