# Functions for tests that run gateways with the files of `conclave cluster gateway`; sourced after lib.sh.
# shellcheck shell=bash
GATEWAYS=()
export no_proxy='*'

needs_gateways() { # BUILD
    local program
    [ -x "$1/gateway/program/conclave-gateway" ] || skip "this build has no gateway"
    for program in etcdctl redis-cli openssl curl; do command -v $program > /dev/null || skip "$program is not installed"; done
    needs_root "the usual ports of etcd and Redis"
}
gateways_clean() {
    local status=$?
    set +e
    kill -KILL "${GATEWAYS[@]}" 2> /dev/null
    (exit $status) # for cluster_test_clean
    cluster_test_clean
}
gateway_be_patient() { sed -i '/^endpoints/a timeout = 60s' "$1"; } # CONFIGURATION
gateway_start() { # CONFIGURATION
    local log=$CLUSTER_DIR/gateway${#GATEWAYS[@]}.log
    "$BIN/gateway/program/conclave-gateway" --config "$1" 2> "$log" &
    GATEWAYS+=($!)
    trap gateways_clean EXIT
    eventually "the gateway of $1 to start" grep -qs 'ready for Redis' "$log"
}
gateways_stop() {
    local pid
    for pid in "${GATEWAYS[@]}"; do kill -TERM "$pid" && wait "$pid" || die "a gateway has ended with status $?"; done
    GATEWAYS=()
}
etcdctl() { command etcdctl --dial-timeout "${CLUSTER_PATIENCE}s" --command-timeout "${CLUSTER_PATIENCE}s" "$@"; }

# Writes with both protocols, each on a new connection. Redis comes first, because etcdctl retries a failed handshake.
gateway_serves() { # HOST DIRECTORY-OF-A-CLIENT
    local files=(--cacert "$2/ca.crt" --cert "$2/tls.crt" --key "$2/tls.key")
    [ "$(redis-cli -h "$1" --tls "${files[@]}" SET team-a/redis 1 2>&1)" = OK ] &&
        etcdctl --endpoints "https://$1:2379" "${files[@]}" put team-a/etcd 1 > /dev/null
}
