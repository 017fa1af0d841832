# Functions for the cluster tests; sourced by each of them.
# shellcheck shell=bash
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

skip() {
    echo "SKIPPED: $(basename "$0" .sh): $*" >&2
    exit 77
}

# cluster_test_prepare BUILD PORT [DRIVER]: creates a cluster without starting its nodes.
cluster_test_prepare() {
    BIN=$(cd "$1" && pwd)
    local port=$2 driver=${3:-net_af_packet}
    . scripts/lib.sh
    . scripts/cluster.sh
    MOUNTS='' LEDGER=''
    if [ "$port" = dpdk ] && [ "$(id -u)" != 0 ]; then skip "DPDK ports need root"; fi
    export LIBXDP_SKIP_DISPATCHER=1
    trap cluster_test_clean EXIT
    cluster_init "$port" disk "$driver"
    say "three nodes over $(cluster_port_words)"
}
cluster_test_begin() { # BUILD PORT [DRIVER]
    cluster_test_prepare "$@"
    cluster_start 1 2 3
    cluster_wait_leader
}
# The kernel closes the files of an io_uring a moment after its process has ended.
unmount() {
    local try
    for try in $(seq 50); do
        findmnt "$1" > /dev/null || return 0
        umount "$1" 2> /dev/null || sleep 0.1
    done
    echo "  $1 is still mounted after $try tries" >&2
}
cluster_test_clean() {
    local status=$? directory
    if [ $status != 0 ] && [ $status != 77 ] && [ -n "${CLUSTER_DIR:-}" ]; then
        conclave status -w table >&2 || true
        conclave counters >&2 || true
        tail -n 8 "$CLUSTER_DIR"/*.log >&2 || true
    fi
    # shellcheck disable=SC2086 # one process for each group
    if [ -n "$LEDGER" ]; then kill -KILL $LEDGER 2> /dev/null || true; fi
    cluster_kill "${!CLUSTER_PID[@]}"
    for directory in $MOUNTS; do unmount "$directory"; done
    cluster_remove
    return $status
}

# Starts a client that acquires and releases locks until ledger_stop, and checks every reply against all earlier
# ones (ledger.c). With several groups, each can have one.
ledger_start() { # MAXIMAL-SECONDS [GROUP]
    local group=${2:-0}
    start_in_net "$BIN/tests/cluster/ledger" "$ENDPOINTS" "$1" "$group" \
        > "$CLUSTER_DIR/ledger$group.json" 2> "$CLUSTER_DIR/ledger$group.log"
    LEDGER="$LEDGER $!"
}
ledger_stop() {
    local status=0 one
    # shellcheck disable=SC2086
    kill -TERM $LEDGER 2> /dev/null || true
    for one in $LEDGER; do wait "$one" || status=$?; done
    LEDGER=''
    sed 's/^/  ledger: /' "$CLUSTER_DIR"/ledger*.json
    [ $status = 0 ] || die "the cluster has forgotten or repeated something: see ledger.log below"
}

expect() { # STATUS COMMAND...
    local want=$1 status=0
    shift
    "$@" > "$CLUSTER_DIR/said" 2>&1 < /dev/null || status=$?
    [ $status = "$want" ] || die "exit status $status, not $want, of: $*: $(cat "$CLUSTER_DIR/said")"
}
bytes_of() { (cd "$1" && find . -type f -exec sha256sum {} + | sort); }
small_disk() { # NODE SIZE-IN-MIB
    local image=$CLUSTER_DIR/disk$1.img directory=$CLUSTER_DIR/data$1
    dd if=/dev/zero of="$image" bs=1M count="$2" status=none
    mkfs.ext4 -q -m 0 -O ^has_journal "$image"
    mkdir -p "$directory"
    mount -o loop "$image" "$directory" || skip "cannot mount a loop device here"
    MOUNTS="$MOUNTS $directory"
}
fill_disk() { dd if=/dev/zero of="$CLUSTER_DIR/data$1/filler" bs=64k status=none 2> /dev/null || true; } # NODE
put_values() { # COUNT: different keys, with 1,000 bytes that cannot be packed
    head -c $(($1 * 750)) /dev/urandom | base64 -w 1000 | awk '{ print "put value/" NR, $0 }' | conclave shell
}

counter() { # NODE NAME, as 'conclave counters' shows it
    conclave counters -e "$(cut -d, -f"$1" <<< "$ENDPOINTS")" -w json | jq -r --arg name "$2" \
        '.nodes[0].counters[$name] // 0'
}
a_follower() {
    conclave status -w json | jq -r '[.. | objects | select(.role? == "follower") | .node][0]'
}
running() { kill -0 "${CLUSTER_PID[$1]}" 2> /dev/null; }
status_field() { # NODE FIELD
    conclave status -w json 2> /dev/null |
        jq -r --argjson node "$1" --arg field "$2" \
            '[.. | objects | select(.node? == $node and .role?) | .[$field]][0] // 0'
}
caught_up() { # NODE: it is at most 500 entries behind the leader
    local leader applied
    leader=$(cluster_leader)
    [ -n "$leader" ] || return 1
    applied=$(status_field "$leader" applied)
    [ "$applied" -gt 0 ] && [ $(($(status_field "$1" applied) + 500)) -ge "$applied" ]
}

logs_are_equal() {
    [ "$(conclave status -w json | jq -r '[.. | objects | select(.role?) | .durable] | unique | length')" = 1 ]
}

# All nodes of each group must have the same index and the same hash. The leader adds an entry from time to time, so
# this can take several tries.
states_equal() {
    local try lines
    for try in $(seq 60); do
        lines=$(conclave status -w json | jq -r \
            '[.. | objects | select(.role?) | "\(.applied) \(.state_hash) \(.group // "")"] | unique | .[]')
        if [ "$(printf '%s\n' "$lines" | wc -l)" = "$CLUSTER_GROUPS" ]; then
            say "all nodes have the same state: applied and hash $lines (try $try)"
            return 0
        fi
        sleep 0.1
    done
    conclave status -w table || true
    die "the nodes' states are not equal after 6 s: $lines"
}
cluster_test_end() {
    local i
    for i in "${!CLUSTER_PID[@]}"; do running "$i" || die "node $i is not running at the end"; done
    say "passed"
}
