# Functions for the tests of gateways; sourced by each of them. They use etcdctl and the JSON form.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/../clients/lib.sh"

export TEST_DURABILITY=disk # these tests restart nodes
needs_root "ports that no other server has"
needs_programs etcdctl curl

etcd() { etcdctl --endpoints "$(gateway_address "$1")" --command-timeout "${CLUSTER_PATIENCE}s" "${@:2}"; } # GATEWAY ...
post() { curl --silent --no-buffer --max-time "$CLUSTER_PATIENCE" "http://$(gateway_address "$1")/v3/$2" -d "$3"; } # GATEWAY PATH BODY
encoded() { printf %s "$1" | base64 -w 0; }
metric() { curl --silent "http://$(gateway_address "$1")/metrics" | awk -v name="conclave_gateway_$2" '$1 == name { print $2 }'; }
metric_is() { [ "$(metric "$1" "$2")" = "$3" ]; } # GATEWAY NAME VALUE
revision_of() { etcd "$1" get none -w json | jq .header.revision; } # GATEWAY
equal() { [ "$1" = "$2" ] || die "$3: expected '$2', but got '$1'"; } # GOT EXPECTED WHAT

# By default, a call fails if the cluster takes 5 s. A busy disk and an election can take longer.
patient_gateway_start() { # NUMBER [OPTION...]
    printf '[cluster]\ntimeout = 60s\n' > "$CLUSTER_DIR/patient.ini"
    gateway_start "$1" --config "$CLUSTER_DIR/patient.ini" "${@:2}"
}

# Writes the responses to the file $CLUSTER_DIR/NAME, in the background.
watch_start() { # NAME GATEWAY KEY [REVISION]
    post "$2" watch "{\"create_request\": {\"key\": \"$(encoded "$3")\", \"start_revision\": \"${4:-0}\"}}" > "$CLUSTER_DIR/$1" &
    eventually "the watch $1" grep -qs '"created":true' "$CLUSTER_DIR/$1"
}
watch_has_seen() { [ "$(jq -j '.result.events[]? | .kv.value // "LQ==" | @base64d' "$CLUSTER_DIR/$1")" = "$2" ]; } # NAME VALUES
watch_is_compacted() { grep -q '"compact_revision"' "$CLUSTER_DIR/$1"; } # NAME

# More events than the nodes' history has room for.
push_history_out() { # GATEWAY
    for _ in 1 2 3 4 5; do head -c 750000 /dev/urandom | base64 -w 0 | etcd "$1" put filler > /dev/null; done
}
