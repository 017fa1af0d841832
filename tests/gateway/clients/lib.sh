# Functions for the tests with etcd's clients; sourced by each of them.
# shellcheck shell=bash disable=SC2034 # for needs_programs
#
# Each test has three nodes in a network namespace of its own, and its first gateway has the usual port, 2379.
# With CLIENTS_SERVER=etcd a real etcd takes their place. That shows whether a failure is the test's own fault.
. "$(dirname "${BASH_SOURCE[0]}")/../../harness/lib.sh"
. tests/gateway/clients/cache.sh

INSTALL_ADVICE='./scripts/test --step clients tries to install it'
# Clients do not repeat a write that has timed out. So a busy processor or disk must not cause elections.
export CLUSTER_PROFILE=wide-area TEST_DURABILITY=memory
unset "${!ETCD@}"

uses_etcd() { [ "${CLIENTS_SERVER:-}" = etcd ]; }

clients_begin() { # BUILD
    needs_root "ports that no other server has"
    if uses_etcd; then
        cluster_test_prepare "$1" udp
        etcd_start 4379 "$(gateway_address 1)"
    else
        cluster_test_begin "$1" udp
    fi
    clients_gateway_start 1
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

clients_gateway_start() { # NUMBER
    if uses_etcd; then
        gateway_spawn "$1" etcd gateway start --endpoints 127.0.0.1:4379 --listen-addr "$(gateway_address "$1")"
        gateway_await_health "$1"
    else
        open_gateway_start "$1"
    fi
}

# A Go test program succeeds also if it has run no test.
run_go_tests() { # COMMAND...
    "$@" | awk '{ print } /^--- PASS/ { seen = 1 } END { exit !seen }' || die "a test of $* has failed, or none has run"
}

run_pytest() { # ENVIRONMENT CLIENT ARGUMENT...: CLIENT is the name in expected_failures.txt
    env --chdir "$CLUSTER_DIR" "$CACHE/$1/bin/pytest" -p expected_failures --client "$2" -c /dev/null --rootdir . \
        -p no:cacheprovider --quiet --disable-warnings --tb short -r fEs "${@:3}"
}
