# Functions for the cluster tests; sourced by each of them.
# shellcheck shell=bash
#
# The tests run side by side, also on a busy machine. So a test waits for a condition (`eventually`), not for a time.
# It sleeps only to show that something does not happen. Any election can take place at any time.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/isolate.sh"
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

CLUSTER_PATIENCE=90 # seconds; only a test that fails waits so long
CLUSTER_IDLE=${CLUSTER_IDLE:-sleep}
CLUSTER_HUGEPAGES=${CLUSTER_HUGEPAGES:-0}
. scripts/lib.sh

# Without a namespace, takes 64 ports that no other test of this user has.
claim_ports() {
    local directory=${TMPDIR:-/tmp}/conclave-test-ports-$UID slot lock
    mkdir -p "$directory"
    for slot in $(seq 100); do
        exec {lock}> "$directory/$slot"
        # shellcheck disable=SC2034 # read by cluster_init
        if flock -n "$lock"; then CLUSTER_KEY=$((slot * 64)) && return; fi
        exec {lock}>&-
    done
    die "other tests have all ports"
}
[ $ISOLATED = 1 ] || claim_ports
# With CLUSTER_BFT=1, a test runs in the Byzantine mode, whatever number of nodes and groups it asks for.
in_bft() { [ -n "${CLUSTER_BFT:-}" ]; }
if in_bft; then CLUSTER_NODES=4 CLUSTER_GROUPS=1; fi
. scripts/cluster.sh
mapfile -t ALL_NODES < <(seq "$CLUSTER_NODES")

# The command line, with a generous --timeout unless it has one. Verbs that ask every node wait only STATUS_PATIENCE
# seconds, because they also wait for nodes that are down.
STATUS_PATIENCE=1
conclave() {
    local patience=(--timeout "${CLUSTER_PATIENCE}s")
    [[ $1 != status && $1 != counters ]] || patience=(--timeout "${STATUS_PATIENCE}s")
    [[ " $* " != *" --timeout "* ]] || patience=()
    in_net "$BIN/client/conclave" "${patience[@]}" "$@"
}
eventually() { wait_for $CLUSTER_PATIENCE "$@"; } # DESCRIPTION COMMAND...

# cluster_test_prepare BUILD PORT [DRIVER]: creates a cluster without starting its nodes.
cluster_test_prepare() {
    BIN=$(cd "$1" && pwd)
    local port=$2 driver=${3:-net_af_packet}
    MOUNTS='' LEDGER=''
    [ "$port" != dpdk ] || needs_root "DPDK ports"
    [ "$CLUSTER_HUGEPAGES" = 0 ] || lock_hugepages
    export LIBXDP_SKIP_DISPATCHER=1
    trap cluster_test_clean EXIT
    cluster_init "$port" "${TEST_DURABILITY:-disk}" "$driver"
    say "nodes: $CLUSTER_NODES, over $(cluster_port_words)"
}
cluster_test_begin() { # BUILD PORT [DRIVER]
    cluster_test_prepare "$@"
    cluster_start "${ALL_NODES[@]}"
    cluster_wait_leader
}
# The kernel closes the files of an io_uring a moment after its process has ended.
unmount() {
    local try
    for try in $(seq 300); do
        findmnt "$1" > /dev/null || return 0
        umount "$1" 2> /dev/null || sleep 0.1
    done
    echo "  $1 is still mounted after $try tries" >&2
}
cluster_test_clean() {
    local status=$? directory
    [ -z "${FROZEN:-}" ] || fsfreeze -u "$FROZEN" 2> /dev/null || true
    if [ $status != 0 ] && [ $status != 77 ] && [ -n "${CLUSTER_DIR:-}" ]; then
        conclave status -w table >&2 || true
        conclave counters >&2 || true
        tail -n 8 "$CLUSTER_DIR"/*.log "$CLUSTER_DIR/said" >&2 || true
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
# It has no credentials, so witness.c takes its place in the Byzantine mode.
ledger_start() { # [GROUP]
    local group=${1:-0}
    if in_bft; then
        start_in_net "$BIN/tests/cluster/witness" "$ENDPOINTS" "{witness}" > /dev/null 2> "$CLUSTER_DIR/ledger0.json"
    else
        start_in_net "$BIN/tests/cluster/ledger" "$ENDPOINTS" 3600 "$group" \
            > "$CLUSTER_DIR/ledger$group.json" 2> "$CLUSTER_DIR/ledger$group.log"
    fi
    LEDGER="$LEDGER $!"
    BIN=${NEW:-$BIN} wait_commits 200 "$group"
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
ends_with() { # STATUS PATTERN COMMAND...: true if the command has this exit status, and prints the pattern
    local status=0
    "${@:3}" > "$CLUSTER_DIR/said" 2>&1 < /dev/null || status=$?
    [ $status = "$1" ] && grep -q -- "$2" "$CLUSTER_DIR/said"
}
# COMMAND... must succeed. It is repeated only while the leader refuses it because a voter is late.
change_members() { eventually "enough voters to work" change_is_accepted "$@"; }
change_is_accepted() {
    if "$@" > "$CLUSTER_DIR/said" 2>&1 < /dev/null; then return 0; fi
    grep -q 'too few of the other voters work\|not a voter that works' "$CLUSTER_DIR/said" ||
        die "$* has failed: $(cat "$CLUSTER_DIR/said")"
    return 1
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

with_groups() { [ "$CLUSTER_GROUPS" = 1 ] || echo "$1"; } # TEXT
pre_shared() { in_bft || echo --pre-shared; } # that mode has only certificates
add_voters() { ! in_bft || cat "$CLUSTER_DIR/keys/voters.pem" >> "$1"; } # CREDENTIALS of another authority

endpoint() { cut -d, -f"$1" <<< "$ENDPOINTS"; } # NODE
running() { kill -0 "${CLUSTER_PID[$1]}" 2> /dev/null; }
counter() { # NODE NAME, as 'conclave counters' shows it, in the first group
    conclave counters -e "$(endpoint "$1")" --timeout "${CLUSTER_PATIENCE}s" |
        awk -v name="$2" '$2 == name && !found { found = 1; value = $3 } END { print found ? value : 0 }'
}
counter_above() { [ "$(counter "$1" "$2")" -gt "$3" ]; } # NODE NAME NUMBER

# Prints these fields of `conclave status` for each node and group that answers, with 0 for a missing field. Tests call
# this in loops, and awk starts much faster than jq. A sanitized client needs longer for its handshakes.
status_fields() { # FIELD...
    { conclave status --timeout "${CLUSTER_STATUS_MS:-500}ms" 2> /dev/null || true; } | awk -v fields="$*" '
        / reachable=yes / {
            split("", value)
            for (i = 2; i <= NF; i++) if (split($i, pair, "=") == 2) value[pair[1]] = pair[2]
            count = split(fields, field)
            for (i = 1; i <= count; i++) printf "%s%s", field[i] in value ? value[field[i]] : 0, i < count ? " " : "\n"
        }'
}
status_field() { # NODE FIELD: 0 if the node does not answer
    status_fields node "$2" | awk -v node="$1" '$1 == node && value == "" { value = $2 } END { print value == "" ? 0 : value }'
}
answers_status() { [ "$(status_field "$1" node)" = "$1" ]; } # NODE

# Sets $found to a field of the group's leader. If two nodes claim to lead, the one with the higher term does.
find_leader() { # FIELD GROUP
    found=$(status_fields role group term "$1" |
        awk -v group="$2" '$1 == "leader" && $2 == group && $3 > term { term = $3; value = $4 } END { print value }')
    [ -n "$found" ]
}
leader_field() { # FIELD [GROUP]: waits for a leader
    local found
    eventually "a leader" find_leader "$1" "${2:-0}"
    echo "$found"
}
a_leader() { leader_field node "${1:-0}"; } # [GROUP]
node_after() { echo $(($1 % CLUSTER_NODES + 1)); }
a_follower() { node_after "$(a_leader 0)"; }

leader_has_applied() { # INDEX GROUP
    local found
    find_leader applied "$2" && [ "$found" -ge "$1" ]
}
wait_commits() { # COUNT [GROUP]: waits until a client, usually the ledger, has added so many entries to the log
    local applied
    applied=$(leader_field applied "${2:-0}")
    eventually "$1 more commits" leader_has_applied $((applied + $1)) "${2:-0}"
}
has_applied() { [ "$(status_field "$1" applied)" -ge "$2" ]; } # NODE INDEX
wait_caught_up() { # NODE: waits until it has applied all that the leader has applied now
    local applied
    applied=$(leader_field applied)
    eventually "node $1 to catch up" has_applied "$1" $((applied > 0 ? applied : 1))
}

answers_or_has_ended() { ! running "$1" || answers_status "$1"; }
# For tests in which these nodes must not elect a leader: waits until they are up, and then for ten election timeouts.
give_time_to_elect() { # NODE...
    local node
    for node in "$@"; do eventually "node $node to start" answers_or_has_ended "$node"; done
    sleep 1.5
}

all_agree_on() { # FIELD...: all running nodes answer, and those of each group have the same values
    local lines
    lines=$(status_fields group "$@")
    [ "$(grep -c . <<< "$lines")" -ge $((${#CLUSTER_PID[@]} * CLUSTER_GROUPS)) ] &&
        [ "$(sort -u <<< "$lines" | wc -l)" = "$CLUSTER_GROUPS" ]
}
logs_are_equal() { all_agree_on durable; }
# The leader adds an entry from time to time, so this can take several tries.
states_equal() {
    eventually "all nodes to have the same index and the same hash" all_agree_on applied state_hash
    say "all nodes have the same state"
}
cluster_test_end() {
    local i
    for i in "${!CLUSTER_PID[@]}"; do running "$i" || die "node $i is not running at the end"; done
    say "passed"
}
