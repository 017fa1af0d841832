#!/usr/bin/env bash
# Starts, disturbs and ends the processes of a trial, in namespaces of its own. trial.py runs it.
#
#   servers.sh BUILD RECORDS
#
# Each line of standard input names a function and its arguments, with tabs between them. Its $answer is one line of
# standard output. Logs and events go to the folder RECORDS. At the end of the input, all processes end.
. "$(dirname "$0")/../../harness/lib.sh"
. tests/gateway/clients/cache.sh
HERE=$PWD/tests/gateway/trial RECORDS=$2
. tests/gateway/trial/network.sh
. tests/gateway/trial/conclave.sh
exec 3>&1 >&2

needs_root "a network with three hosts"
needs_programs nft curl openssl ping
[ -c /dev/net/tun ] || skip "needs /dev/net/tun, to delay packets"
BUILD=$1
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEGMENT=16MiB CLUSTER_LOG=16MiB CLUSTER_HOST=$NODES_HOST
# shellcheck disable=SC2034 # the same
! in_bft || CLUSTER_SEGMENT=64MiB CLUSTER_LOG=64MiB
export no_proxy='*' PYTHONDONTWRITEBYTECODE=1 ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0
export UBSAN_OPTIONS=${UBSAN_OPTIONS:-halt_on_error=1:print_stacktrace=1}

clients_cache() { answer=$CACHE; }
with_clock() { CLOCK_AHEAD_S=$1 LD_PRELOAD=$BUILD/tests/gateway/trial/libwrong_clock.so "${@:2}"; } # SECONDS COMMAND...

# Starts a process in the background. It ends with the trial, also if it is paused.
host_start() { # HOST NAME COMMAND...
    ip netns exec "host$1" "${@:3}" 2>> "$RECORDS/$2.log" &
    CLUSTER_PID[$2]=$!
}

# ---------------------------------------------------------------- set-up

# Certificates are dated back, because a listener refuses one that is ahead of its clock.
earlier() { with_clock -60 "$@"; }
credentials() { earlier conclave credentials "$@" --authority keys/authority > /dev/null; }
renew_certificates() { credentials renew keys/gateway-{1,2,3} app app.pem; }

set_up() { # the arguments of servers_set_up
    network_set_up
    earlier keys_prepare "$BUILD" udp --gateways "1@$(host_address 1),2@$(host_address 2),3@$(host_address 3)" \
        &> "$RECORDS/keys.log"
    delay_set_up
    [ "$(with_clock 1000 date +%s)" -gt $((EPOCHSECONDS + 500)) ] || die "libwrong_clock.so has no effect; is it built?"
    credentials new app
    credentials new app --split
    openssl pkcs12 -export -inkey app/tls.key -in app/tls.crt -passout pass:trial -out app/key.p12
    mkdir conclave # the Python package
    ln -s "$HERE"/../../../bindings/python/conclave/*.py "$BUILD/python/_conclave.so" conclave
    servers_set_up "$@"
    settle
}

# ---------------------------------------------------------------- faults

gateway_is_ready() { # NUMBER
    curl --silent --fail --max-time 2 --cacert app/ca.crt --cert app.pem "https://${ETCD_ADDRESSES[$1 - 1]}/readyz" > /dev/null
}
node_has_role() { [ -n "$(node_role "$1")" ]; }
node_does_not_lead() { [[ $(node_role "$1") =~ ^(follower|.*candidate)$ ]]; }
a_node_leads() {
    for answer in 1 2 3; do [ "$(node_role $answer)" != leader ] || return 0; done
    return 1
}
leading_node() { eventually "a leader" a_node_leads; }
await_no_leader() { # NODE...: those that run
    local node
    for node in "$@"; do eventually "node $node to step down" node_does_not_lead "$node"; done
}
settle() {
    local number
    for number in 1 2 3; do
        eventually "node $number to answer" node_has_role $number
        eventually "gateway $number to be ready" gateway_is_ready $number
    done
}

# The trial fails if the process has ended by itself, or if a sanitizer has changed its exit status.
process_end() { # SIGNAL NAME
    local status=0 wanted=137
    [ "$1" = KILL ] || wanted='0|143'
    { cluster_signal "$1" "$2" && wait "${CLUSTER_PID[$2]}"; } 2> /dev/null || status=$?
    unset "CLUSTER_PID[$2]"
    [[ $status =~ ^($wanted)$ ]] || die "$2 has ended with status $status: $(tail -n 40 "$RECORDS"/{,node}"$2".log 2> /dev/null)"
}
process_is_paused() { grep -q '^State:.T' "/proc/${CLUSTER_PID[$1]}/status"; }
process_pause() { cluster_signal STOP "$1" && eventually "$1 to stand still" process_is_paused "$1"; }

server() { # node|gateway NUMBER kill|stop|start|pause|resume
    local name=${1#node}$2 # in CLUSTER_PID
    case $3 in
    kill) process_end KILL "$name" ;;
    stop) process_end TERM "$name" ;;
    start) process_start "$name" ;;
    pause) process_pause "$name" ;;
    resume) cluster_signal CONT "$name" ;;
    esac
}
lose_file() { rm -rf "mirror$1"; } # GATEWAY

clock_jump() { touch "jump$1"; } # GATEWAY
clock_return() { rm "jump$1"; }  # GATEWAY
set_quota() { conclave identity set app app --quota "none${1:+,$1}" > /dev/null; } # [QUOTA]

cluster_is_full() { ends_with 8 '' conclave put "full/$RANDOM$RANDOM" x; }
# The client goes on taking each key that becomes free.
fill_cluster() { # HOST
    client_start fill "$1" python3 "$HERE/clients/loads.py" fill 0
    eventually "the cluster to be full" cluster_is_full
}
empty_cluster() { # HOST
    client_end fill "$1"
    conclave del --prefix full/ > /dev/null
}

damage_mirror() { # GATEWAY
    grep -q canary-1 "mirror$1/mirror" || die "the file of gateway $1 lacks the key that is to be damaged"
    PYTHONPATH=$HERE/../.. python3 -c 'import pathlib, sys; from harness.mirror_file import edit
edit(pathlib.Path(sys.argv[1]), lambda record: [record.replace(b"canary-1", b"canary-9")])' "mirror$1/mirror"
}
shows_canary() { # GATEWAY
    curl --silent --max-time 2 --cacert app/ca.crt --cert app.pem "https://${ETCD_ADDRESSES[$1 - 1]}/v3/kv/range" \
        --data "{\"key\": \"$(printf canary | base64)\"}" | grep -q "$(printf canary-1 | base64)"
}
# The comparison has a bounded rate, so it takes over a minute with all keys of a trial. Then the gateway loads them.
await_repair() { # GATEWAY
    CLUSTER_PATIENCE=$((3 * CLUSTER_PATIENCE)) eventually "gateway $1 to repair its mirror" shows_canary "$1"
    answer=$(conclave put first 1 -w json | jq .revision)
}

servers_end() {
    local number
    for number in 1 2 3; do server gateway $number stop; done
    for number in "${!CLUSTER_PID[@]}"; do process_end KILL "$number"; done
}

# ---------------------------------------------------------------- clients

own_first() { local all=("${@:2}" "${@:2}") IFS=,; echo "${all[*]:$1-1:3}"; } # NUMBER ADDRESS...

# clients/workload.py describes the variables.
client_start() { # WORKLOAD HOST COMMAND...
    WORKLOAD=$1 WORKLOAD_SEED=$2 WORKLOAD_ETCD=$(own_first "$2" "${ETCD_ADDRESSES[@]}") \
        WORKLOAD_REDIS=${REDIS_ADDRESSES[$2 - 1]} WORKLOAD_ZOOKEEPER=$(own_first "$2" "${ZOOKEEPER_ADDRESSES[@]}") \
        WORKLOAD_CONSUL=$(own_first "$2" "${CONSUL_ADDRESSES[@]}") CONCLAVE_CREDENTIALS=$CLUSTER_DIR/app.pem \
        PYTHONPATH=$CLUSTER_DIR:$HERE/../redis_compare:$HERE/../../bindings:$HERE/../.. \
        host_start "$2" "$1.$2" "${@:3}" >> "$RECORDS/$1.$2.events"
}
client_end() { process_end KILL "$1.$2"; } # WORKLOAD HOST

while IFS=$'\t' read -r -a order; do
    answer=''
    "${order[@]}" < /dev/null 3>&-
    echo "$answer" >&3
done
