# Hosts for the tests of `conclave qualify`: a network namespace for each, and a switch; sourced by them.
# shellcheck shell=bash
# shellcheck source=tests/harness/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../harness/lib.sh"
needs_root "network namespaces"

declare -A QUALIFY_PID
OPTIONS=(--time 1500ms --wait 60s)
MORE='' # lines for all configurations
HELPERS='' CGROUP=''

hosts_clean() { # STATUS
    thaw
    # shellcheck disable=SC2086 # a list
    kill -KILL "${QUALIFY_PID[@]}" $HELPERS 2> /dev/null || true
    wait 2> /dev/null
    if [ "$1" != 0 ] && [ "$1" != 77 ]; then
        tail -n 12 "$CLUSTER_DIR"/*.log >&2 || true
        jq -r '.findings[]? | select(.grade == "broken" or (input_filename | endswith("1.json"))) |
            "\(input_filename): \(.grade) \(.check): \(.text)"' "$CLUSTER_DIR"/*.json >&2 || true
    fi
    unmount_all
    [ -z "$CGROUP" ] || rmdir "$CGROUP"
    rm -rf "$CLUSTER_DIR"
}

# hosts_create BUILD udp|udp6|net_af_packet|net_af_xdp COUNT. With DPDK, no kernel has the addresses.
hosts_create() {
    local i
    BIN=$(cd "$1" && pwd) PORT=$2 HOSTS=$3 NODES=''
    CONCLAVE=${CONCLAVE:-$BIN/client/conclave} CONCLAVED=${CONCLAVED:-$BIN/dataplane/conclaved}
    CLUSTER_DIR=$(mktemp -d "$BIN/qualify.XXXXXX")
    export LIBXDP_SKIP_DISPATCHER=1
    # That driver of DPDK does not free all of its memory.
    [ "$PORT" != net_af_xdp ] || export ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}detect_leaks=0
    at_exit hosts_clean
    ip link add br0 type bridge stp_state 0 forward_delay 0 mcast_snooping 0
    ip link set br0 up
    for i in $(seq "$HOSTS"); do
        ip netns add "h$i"
        ip link add "b$i" gso_max_segs 1 type veth peer name eth netns "h$i"
        ip link set "b$i" master br0 up
        ip -n "h$i" link set eth gso_max_segs 1 up
        ip -n "h$i" link set lo up
        [ "$PORT" != udp ] || ip -n "h$i" addr add "10.78.0.$i/24" dev eth
        [ "$PORT" != udp6 ] || ip -n "h$i" addr add "fd78::$i/64" dev eth nodad
        NODES="$NODES${NODES:+,}$i@$(address_of "$i")"
    done
    for i in $(seq "$HOSTS"); do configure_host "$i"; done
}
address_of() { if [ "$PORT" = udp6 ]; then echo "[fd78::$1]:7100"; else echo "10.78.0.$1:7100"; fi; } # HOST

# A busy machine can pause a process for longer than the default election timeout.
configure_host() { # HOST [LINES]
    local device=busy_budget=0
    [ "$PORT" != net_af_packet ] || device=qpairs=${GROUPS_COUNT:-1}
    {
        printf '[cluster]\nid = 0xc0c1\nnodes = %s\ngroups = %s\nbootstrap = on\n' "$NODES" "${GROUPS_COUNT:-1}"
        printf '[node]\nid = %s\ndata_dir = %s\n' "$1" "$CLUSTER_DIR/data$1"
        printf '[security]\nopen = on\n'
        printf '[raft]\nelection = %s\nlog_size = 1MiB\n[wal]\nsegment_size = 4MiB\n' "${ELECTION:-1s}"
        [[ $PORT == udp* ]] || printf '[port]\ntype = dpdk\neal = %s\n' \
            "--no-huge -m 128 --no-pci --no-telemetry --file-prefix q$$-$1 --vdev ${PORT}0,iface=eth,$device"
        printf '%b\n%b\n' "$MORE" "${2:-}"
    } > "$CLUSTER_DIR/node$1.ini"
}

on_host() { nsenter --net="/run/netns/h$1" "${@:2}"; } # HOST COMMAND...
start_on_host() { nsenter --net="/run/netns/h$1" "${@:2}" & }
qualify_start() { # HOST...
    local i
    for i in "$@"; do
        start_on_host "$i" "$CONCLAVE" qualify --config "$CLUSTER_DIR/node$i.ini" -w json \
            --html "$CLUSTER_DIR/$i.html" "${OPTIONS[@]}" > "$CLUSTER_DIR/$i.json" 2> "$CLUSTER_DIR/$i.log"
        QUALIFY_PID[$i]=$!
    done
}
qualify_ends() { # STATUSES HOST...: STATUSES is a pattern such as '0|15'
    local i status
    for i in "${@:2}"; do
        status=0
        wait "${QUALIFY_PID[$i]}" 2> /dev/null || status=$?
        unset "QUALIFY_PID[$i]"
        [[ $status =~ ^($1)$ ]] || die "host $i has ended with $status, not $1"
    done
}
qualify_all() { # STATUSES
    # shellcheck disable=SC2046 # one argument for each host
    qualify_start $(seq "$HOSTS") && qualify_ends "$1" $(seq "$HOSTS")
}
await_step() { eventually "host $1 to be $2" grep -qs "$2" "$CLUSTER_DIR/$1.log"; } # HOST WORDS

reports() { # HOST DESCRIPTION JQ-CONDITION
    json_is "$3" "$CLUSTER_DIR/$1.json" || die "the report of host $1 does not show that $2"
}
names() { # HOST CHECK NODE PATTERN: the report has this finding
    reports "$1" "$2 has found '$4' at node $3" \
        "any(.findings[]; .check == \"$2\" and .node == $3 and (.text | test(\"$4\")))"
    say "$(jq -r "first(.findings[] | select(.check == \"$2\" and .node == $3)).text" "$CLUSTER_DIR/$1.json")"
}
finds_no() { reports "$1" "there is no $2" "all(.findings[]; .check | test(\"$2\") | not)"; } # HOST PATTERN
has_locks() { # HOST
    reports "$1" "locks were measured" 'any(.figures[]; .what == "acquire" and .samples > 0 and .floor_ns > 0)'
}

# What a sound cluster shows however busy the machine is. All hosts print the same.
all_are_sound() {
    local i
    has_locks 1
    finds_no 1 'host|network.mtu|locks.skipped'
    reports 1 "all paths were measured" \
        "[.figures[] | select(.kind == \"round_trip\" and .samples > 0)] | length == $((3 * HOSTS * (HOSTS - 1)))"
    reports 1 "all disks and CPUs were measured" "[.figures[] | select(.kind == \"write\" or .kind == \"pause\")
        | select(.floor_ns > 0) | [.kind, .node]] | unique | length == $((2 * HOSTS))"
    for i in $(seq 2 "$HOSTS"); do
        cmp -s <(jq 'del(.node)' "$CLUSTER_DIR/1.json") <(jq 'del(.node)' "$CLUSTER_DIR/$i.json") ||
            die "the reports of hosts 1 and $i differ"
    done
    say "$(jq -r 'first(.figures[] | select(.what == "acquire")) |
        "\(.samples) acquires, median \(.p50_ns) ns, floor \(.floor_ns) ns"' "$CLUSTER_DIR/1.json")"
}
