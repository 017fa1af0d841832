# Functions for the upgrade tests; sourced by each of them. They run programs of the released commit, built from the
# repository's history, together with those of this source tree.
# shellcheck shell=bash disable=SC2034 # cluster_config reads these variables
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=512KiB
. "$(dirname "${BASH_SOURCE[0]}")/../harness/lib.sh"

upgrade_prepare() { # BUILD [TARGET...]
    released_build "$@"
    cluster_test_prepare "$1" udp
    NEW=$BIN
}
old_start() { BIN=$OLD cluster_start "$@"; }
old_conclave() { BIN=$OLD conclave "$@"; }
replace_node() { # NODE old|new: restarts it with the other release
    cluster_stop "$1"
    if [ "$2" = old ]; then old_start "$1"; else cluster_start "$1"; fi
    wait_caught_up "$1"
}

data_dir() { sed -n 's/^data_dir = //p' "$(cluster_config_file "$1")" | tr -d '"'; } # NODE
nodes_show() { # JQ-CONDITION, for every node and group
    conclave upgrade status --timeout "${STATUS_TIMEOUT}s" -w json | json_is ".nodes[] | $1"
}
levels() { conclave status -w json | jq -c '[.nodes[].level]'; }
# put_many COUNT KEYS: writes values of 400 bytes to so many keys in turn, with the released command line.
put_many() {
    local number
    for number in $(seq "$1"); do printf 'put many/%d %d-%0400d\n' $((number % $2)) "$number" "$number"; done |
        old_conclave shell --fail-at-end > "$CLUSTER_DIR/puts"
    [ "$(wc -l < "$CLUSTER_DIR/puts")" = "$1" ] || die "only $(wc -l < "$CLUSTER_DIR/puts") of $1 writes were acknowledged"
}

writes_until_snapshots() { counter_above "$1" node.snapshots 1 || { put_many 300 100 && false; }; }
takes_snapshots() { eventually "two snapshots of node $1" writes_until_snapshots "$1"; } # NODE

level_has_risen() { has_level $((RELEASED_LEVEL + 1)); }
level_stays() { # LEVEL
    sleep 1.5 # without a hold, it rises in less than half of this time
    eventually "level $1 on all nodes" nodes_show ".level == $1"
}
lead() { eventually "node $1 to lead" ends_with 0 '' old_conclave member lead "$1"; } # NODE

# Runs every kind of command that changes the state.
many_operations() { # BUILD-OF-CLIENT WORD, which is part of all names
    sed "s/WORD/$2/g" tests/upgrade/operations.txt |
        BIN=$1 conclave shell --fail-at-end > "$CLUSTER_DIR/operations.$2" 2>&1 || true
    grep -q "^end of $2" "$CLUSTER_DIR/operations.$2" || {
        cat "$CLUSTER_DIR/operations.$2" >&2
        die "the client did not finish its operations"
    }
}
# Runs clients whose datagrams are lost or late, so that requests are repeated and arrive out of order.
lossy_clients() { eventually "a grant to clients that lose datagrams" lossy_clients_get_grants "$1"; } # BUILD-OF-CLIENT
lossy_clients_get_grants() {
    # The exit status requires a grant of each kind, which can take longer on a busy machine.
    in_net "$1/tests/cluster/exclusion" "$ENDPOINTS" 2 > "$CLUSTER_DIR/exclusion.log" 2>&1 || true
    grep -qE ' 0 (conflicts|met whom they should not)' "$CLUSTER_DIR/exclusion.log" ||
        die "clients that lose datagrams do not exclude each other: $(tail -n 5 "$CLUSTER_DIR/exclusion.log")"
    grep -qE '^grants:[^;]* [1-9]' "$CLUSTER_DIR/exclusion.log"
}
# Starts a client that holds a lock, writes and watches under {NAME} until canaries_stop (canary.c).
canaries_add() { # BUILD-OF-CLIENT NAME
    start_in_net "$1/tests/cluster/canary" "$ENDPOINTS" "{$2}" > "$CLUSTER_DIR/$2.sums" 2> "$CLUSTER_DIR/canary-$2.log"
    LEDGER+=" $!"
    eventually "the canary of {$2}" [ -s "$CLUSTER_DIR/$2.sums" ]
}
canaries_stop() {
    local one
    # shellcheck disable=SC2086
    kill -TERM $LEDGER
    for one in $LEDGER; do wait "$one" || die "a canary has failed with status $?: $(cat "$CLUSTER_DIR"/canary-*.log)"; done
    LEDGER=''
    sed 's/^/  canary: /' "$CLUSTER_DIR"/canary-*.log
}
# A canary is never idle, and its lease outlasts the test. This client holds a lock, and needs renewals. It renews after
# a third of the TTL, so it survives an outage of nearly two thirds.
TTL_S=10
declare -A HOLDERS
holder_start() { # BUILD-OF-CLIENT LOCK [TTL-IN-SECONDS]
    start_in_net "$1/client/conclave" lock "$2" --ttl "${3:-$TTL_S}s" --grace 100ms > "$CLUSTER_DIR/holder-$2.log" 2>&1
    HOLDERS[$2]=$!
    eventually "the lock $2" grep -qs '^[0-9]' "$CLUSTER_DIR/holder-$2.log"
}
holder_stop() { # LOCK: it must still have its first token
    lock_is_held "$1" && grep -qw "^$(holder_token "$1")" "$CLUSTER_DIR/holder-$1.log" && kill "${HOLDERS[$1]}" && wait "${HOLDERS[$1]}" ||
        die "the holder of $1 has lost its lease: $(cat "$CLUSTER_DIR/holder-$1.log")"
}
holder_has_renewed() { # LOCK TIME: after this value of $SECONDS
    local lease age_ms since_ms=$(((SECONDS - $2 - 1) * 1000))
    lease=$(conclave holders "$1" -w json | jq -e '.holders[0].lease') || holder_stop "$1"
    age_ms=$(conclave lease ttl "$lease" -w json | jq '.ttl_ms - .remaining_ms')
    [ "$age_ms" -lt $since_ms ] || { sleep 1 && false; }
}
# Pauses the ledgers, because the index must not change during the comparison.
compare_states() {
    local one
    for one in $LEDGER; do kill -STOP "$one"; done
    states_equal
    for one in $LEDGER; do kill -CONT "$one"; done
}
