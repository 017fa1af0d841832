# Functions for the tests of gateways in a secure cluster; sourced by each of them.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/../cluster/lib_keys.sh"

declare -A GATEWAY_PID GATEWAY_URL
export no_proxy='*'
WAY=certificate # or password: how `etcd_as` and `post` log in
AT=1            # the gateway that they use
BACKGROUND=()

# The nodes accept both kinds of credentials. The identity `gateway` may read everything.
users_prepare() { # BUILD
    local node program
    for program in etcdctl curl openssl jq; do command -v $program > /dev/null || skip "$program is not installed"; done
    keys_prepare "$1" udp
    trap users_clean EXIT
    for node in $(seq "$CLUSTER_NODES"); do
        set_key "$node" pre_shared on
        set_key "$node" administrators 'admin\ngateways = gateway'
    done
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=gateway -addext subjectAltName=IP:127.0.0.1 \
        -keyout listener.key -out listener.crt 2> /dev/null
    certificate keys > clients.crt
}
users_start() {
    start_all
    make_user gateway read:
}
users_clean() {
    local status=$?
    set +e
    kill -KILL "${GATEWAY_PID[@]}" "${BACKGROUND[@]}" 2> /dev/null
    (exit $status) # for cluster_test_clean
    cluster_test_clean
}
users_end() {
    local number
    for number in "${!GATEWAY_PID[@]}"; do gateway_stop "$number"; done
    cluster_test_end
}

# NAME.pem gets a certificate, and NAME.key a pre-shared key.
make_credentials() { # NAME
    conclave credentials new "$1" --authority keys/authority > /dev/null
    conclave credentials new "$1" --authority keys/authority --pre-shared --out "$1.key" > /dev/null 2>&1
}
make_user() { # NAME RULE...
    conclave role set "$@" > /dev/null
    conclave identity set "$1" "$1" > /dev/null
    make_credentials "$1"
}
password_of() { grep -v '^-' "$1.key" | tr -d '\n'; } # NAME

gateway_start() { # NUMBER [LINES OF ITS CONFIGURATION]
    printf '%b\n' "[cluster]\nendpoints = $ENDPOINTS\ntimeout = 60s" "[security]\ncredentials = ${OWN:-gateway.pem}" \
        "[etcd]\nlisten = 127.0.0.1:0" "[tls]\ncertificate = listener.crt\nkey = listener.key" \
        "client_authority = clients.crt\nclient_certificates = ${CLIENT_CERTIFICATES:-optional}" "${2:-}" > "gateway$1.ini"
    : > "gateway$1.log"
    "$BIN/gateway/program/conclave-gateway" --config "gateway$1.ini" 2> "gateway$1.log" &
    GATEWAY_PID[$1]=$!
    eventually "gateway $1 to start" grep -q 'ready for' "gateway$1.log"
    GATEWAY_URL[$1]=$(sed -n 's/.*ready for .* at //p' "gateway$1.log")
}
gateway_stop() { # NUMBER
    kill -TERM "${GATEWAY_PID[$1]}"
    wait "${GATEWAY_PID[$1]}" || die "gateway $1 has ended with status $?"
    unset "GATEWAY_PID[$1]"
}
metric() { web "${GATEWAY_URL[$AT]}/metrics" | awk -v name="conclave_gateway_$1" '$1 == name { print $2 }'; } # NAME
metric_is() { [ "$(metric "$1")" = "$2" ]; } # NAME NUMBER

# ---------------------------------------------------------------- clients

# Sets $ETCDCTL to the command for this user. "-" has no credentials.
choose_user() { # NAME
    ETCDCTL=(etcdctl --endpoints "${GATEWAY_URL[$AT]}" --cacert listener.crt --dial-timeout "${CLUSTER_PATIENCE}s"
        --command-timeout "${CLUSTER_PATIENCE}s")
    [ "$1" != - ] || return 0
    if [ $WAY = password ]; then ETCDCTL+=(--user "$1:$(password_of "$1")"); else ETCDCTL+=(--cert "$1.pem" --key "$1.pem"); fi
}
etcd_as() { # NAME ARGUMENT...
    choose_user "$1"
    "${ETCDCTL[@]}" "${@:2}"
}
start_as() { # FILE NAME ARGUMENT...: the file gets all output
    choose_user "$2"
    "${ETCDCTL[@]}" "${@:3}" > "$1" 2>&1 &
    BACKGROUND+=($!)
}

web() { curl --silent --show-error --no-buffer --max-time "$CLUSTER_PATIENCE" --cacert listener.crt "$@"; }
post() { # NAME PATH JSON [OPTION of curl...]. In the JSON, <TEXT> stands for that text in base64
    local json=$3 login=(--cert "$1.pem")
    while [[ $json =~ \<([^>]*)\> ]]; do
        json=${json/"${BASH_REMATCH[0]}"/\"$(printf %b "${BASH_REMATCH[1]}" | base64 -w 0)\"}
    done
    if [ "$1" = - ]; then login=(); elif [ $WAY = password ]; then login=(-H "Authorization: $(password_of "$1")"); fi
    web "${login[@]}" "${@:4}" --data "$json" "${GATEWAY_URL[$AT]}/v3/$2"
}

says() { # PATTERN COMMAND...: whatever its exit status is
    "${@:2}" > said 2>&1 < /dev/null || true
    grep -q -- "$1" said || die "'$1' is not in the output of: ${*:2}: $(cat said)"
}
prints() { # TEXT COMMAND...
    expect 0 "${@:2}"
    [ "$(cat said)" = "$(printf %b "$1")" ] || die "'$(cat said)', not '$1', is the output of: ${*:2}"
}
is_denied() { says 'etcdserver: permission denied' "$@"; } # COMMAND...
shows() { eventually "'$2' in $1" grep -q -- "$2" "$1"; } # FILE PATTERN
