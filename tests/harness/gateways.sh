# Starts and stops gateways, and reads their metrics; a part of lib.sh.
# shellcheck shell=bash

# By their numbers: the process, the URL for etcd's clients, and the address that must be healthy at the end.
declare -A GATEWAY_PID=() GATEWAY_URL=() GATEWAY_PROBED=()

needs_gateways() { # BUILD
    [ -x "$1/gateway/program/conclave-gateway" ] || skip "this build has no gateway"
    needs_programs etcdctl redis-cli openssl curl
    needs_root "the usual ports of etcd and Redis"
}

# Runs any command as this gateway. Its log is $CLUSTER_DIR/gatewayNUMBER.log.
gateway_spawn() { # NUMBER COMMAND...
    : > "$CLUSTER_DIR/gateway$1.log"
    "${@:2}" >> "$CLUSTER_DIR/gateway$1.log" 2>&1 &
    GATEWAY_PID[$1]=$!
}
gateway_start() { # NUMBER OPTION...
    gateway_spawn "$1" "$BIN/gateway/program/conclave-gateway" "${@:2}"
    eventually "gateway $1 to start" gateway_is_ready_for "$1" ''
    GATEWAY_URL[$1]=$(sed -n 's/.*ready for etcd.* at //p' "$CLUSTER_DIR/gateway$1.log")
}
gateway_runs() { kill -0 "${GATEWAY_PID[$1]:-}" 2> /dev/null || die "gateway $1 does not run"; } # NUMBER
gateway_is_ready_for() { gateway_runs "$1" && grep -q "ready for $2" "$CLUSTER_DIR/gateway$1.log"; } # NUMBER PROTOCOL
redis_port() { # NUMBER
    eventually "the port of gateway $1" gateway_is_ready_for "$1" Redis
    sed -n 's/.*ready for Redis.*://p' "$CLUSTER_DIR/gateway$1.log"
}

gateway_forget() { unset "GATEWAY_PID[$1]" "GATEWAY_PROBED[$1]"; }          # NUMBER
gateway_kill() { kill_process "${GATEWAY_PID[$1]}" && gateway_forget "$1"; } # NUMBER
gateway_stop() { # NUMBER
    kill -TERM "${GATEWAY_PID[$1]}" && wait "${GATEWAY_PID[$1]}" || die "gateway $1 has ended with status $?"
    gateway_forget "$1"
}
gateways_stop() {
    local number
    for number in "${!GATEWAY_PID[@]}"; do gateway_stop "$number"; done
}
gateways_check() {
    local number
    for number in "${!GATEWAY_PID[@]}"; do gateway_runs "$number"; done
    for number in "${!GATEWAY_PROBED[@]}"; do
        is_healthy "${GATEWAY_PROBED[$number]}" || die "gateway $number is not healthy at the end"
    done
}

web() { # ARGUMENT of curl...
    local trust=()
    [ ! -e "$CLUSTER_DIR/listener.crt" ] || trust=(--cacert "$CLUSTER_DIR/listener.crt")
    curl --silent --show-error --no-buffer --max-time "$CLUSTER_PATIENCE" "${trust[@]}" "$@"
}
metric() { # NUMBER NAME, without conclave_gateway_
    web --fail "${GATEWAY_URL[$1]:-}/metrics" |
        awk -v name="conclave_gateway_$2" '$1 == name { print $2; found = 1 } END { exit !found }' ||
        die "gateway $1 does not answer, or has no metric $2"
}
metric_is() { [ "$(metric "$1" "$2")" = "$3" ]; } # NUMBER NAME VALUE

long_timeout_etcdctl() { command etcdctl --dial-timeout "${CLUSTER_PATIENCE}s" --command-timeout "${CLUSTER_PATIENCE}s" "$@"; }

# ---------------------------------------------------------------- open clusters

# The tests of ZooKeeper's and Consul's clients replace these two. The first gateway has the usual port, 2379.
gateway_address() { echo "127.0.0.1:$((2369 + 10 * $1))"; }                       # NUMBER
is_healthy() { curl --silent --fail --max-time 5 "http://$1/health" > /dev/null; } # HOST:PORT

gateway_await_health() { # NUMBER
    GATEWAY_PROBED[$1]=$(gateway_address "$1")
    eventually "gateway $1 to be healthy" is_healthy "${GATEWAY_PROBED[$1]}"
}
open_gateway_start() { # NUMBER [OPTION...]
    gateway_start "$1" --endpoints "$ENDPOINTS" --listen "$(gateway_address "$1")" "${@:2}"
    gateway_await_health "$1"
}
# By default, a call fails if the cluster takes 5 s. A busy disk and an election can take longer.
long_timeout_gateway_start() { # NUMBER [OPTION...]
    printf '[cluster]\ntimeout = 60s\n' > "$CLUSTER_DIR/long_timeout.ini"
    open_gateway_start "$1" --config "$CLUSTER_DIR/long_timeout.ini" "${@:2}"
}

# ---------------------------------------------------------------- secure clusters

# The nodes accept both kinds of credentials. The identity `gateway` may read everything.
users_prepare() { # BUILD
    local node
    needs_programs etcdctl curl openssl jq
    keys_prepare "$1" udp
    keys_add_secret on
    for node in $(seq "$CLUSTER_NODES"); do set_key "$node" administrators 'admin\ngateways = gateway'; done
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=gateway -addext subjectAltName=IP:127.0.0.1 \
        -keyout listener.key -out listener.crt 2> /dev/null
    certificate keys > clients.crt
}
users_start() {
    start_all
    make_user gateway read:
}
users_end() { gateways_stop; cluster_test_end; }
# After users_prepare. $OWN names other credentials for the gateway.
secure_gateway_start() { # NUMBER [LINES OF ITS CONFIGURATION]
    printf '%b\n' "[cluster]\nendpoints = $ENDPOINTS\ntimeout = 60s" "[security]\ncredentials = ${OWN:-gateway.pem}" \
        "[etcd]\nlisten = 127.0.0.1:0" "[tls]\ncertificate = listener.crt\nkey = listener.key" \
        "client_authority = clients.crt\nclient_certificates = ${CLIENT_CERTIFICATES:-optional}" "${2:-}" > "gateway$1.ini"
    gateway_start "$1" --config "gateway$1.ini"
}

# For the files of `conclave cluster gateway`.
gateway_set_long_timeout() { sed -i '/^endpoints/a timeout = 60s' "$1"; } # CONFIGURATION
# Writes with both protocols, each on a new connection. Redis comes first, because etcdctl retries a failed handshake.
gateway_serves() { # HOST DIRECTORY-OF-A-CLIENT
    local files=(--cacert "$2/ca.crt" --cert "$2/tls.crt" --key "$2/tls.key")
    [ "$(redis-cli -h "$1" --tls "${files[@]}" SET team-a/redis 1 2>&1)" = OK ] &&
        long_timeout_etcdctl --endpoints "https://$1:2379" "${files[@]}" put team-a/etcd 1 > /dev/null
}
