# Reads the counters, the status and the status ports of nodes; a part of lib.sh.
# shellcheck shell=bash

# ---------------------------------------------------------------- counters

# Prints a counter of each group. It waits for a node that is slow. The test fails if the node does not run, or has no such counter.
counter_in_groups() { # NODE NAME
    local counters
    eventually "the counters of node $1" read_counters "$1"
    awk -v name="$2" '$2 == name { print $3; found = 1 } END { exit !found }' <<< "$counters" || die "node $1 has no counter $2"
}
read_counters() { # NODE: sets $counters
    running "$1" || die "node $1 does not run, so it has no counters"
    counters=$(conclave counters --all-zero -e "$(endpoint "$1")" --timeout 10s 2>&1) && [[ $counters != *'did not answer'* ]]
}
counter() { counter_in_groups "$@" | sed -n 1p; } # NODE NAME: in the first group
counter_is() { [ "$(counter "$1" "$2")" = "$3" ]; }      # NODE NAME NUMBER
counter_above() { [ "$(counter "$1" "$2")" -gt "$3" ]; } # NODE NAME NUMBER
counter_sum() { # NAME: of all groups of all nodes that were started
    local node
    for node in "${!CLUSTER_PID[@]}"; do counter_in_groups "$node" "$1"; done |
        awk '{ sum += $1 } END { if (NR == 0) exit 1; print sum }' || die "there is no sum of $1"
}

# ---------------------------------------------------------------- conclave status

# Prints these fields for each node and group that answers. `conclave status` leaves out a group or leader that is 0. Any
# other missing field fails the test. Tests call this in loops, and awk starts much faster than jq. A sanitized client
# needs longer for its handshakes.
status_fields() { # FIELD...
    { conclave status --timeout "${CLUSTER_STATUS_MS:-500}ms" 2> /dev/null || true; } | awk -v fields="$*" '
        / reachable=yes / {
            split("", value)
            value["group"] = value["leader"] = 0
            for (i = 2; i <= NF; i++) if (split($i, pair, "=") == 2) value[pair[1]] = pair[2]
            count = split(fields, field)
            for (i = 1; i <= count; i++) if (!(field[i] in value)) exit 1
            for (i = 1; i <= count; i++) printf "%s%s", value[field[i]], i < count ? " " : "\n"
        }' || die "the status of a node lacks one of these fields: $*"
}
find_field() { # NODE FIELD: sets $found, if the node answers
    found=$(status_fields node "$2" | awk -v node="$1" '$1 == node && !seen++ { print $2 }')
    [ -n "$found" ]
}
answers_status() { local found && find_field "$1" node; } # NODE
find_field_of_running() { running "$1" || die "node $1 does not run, so it has no $2"; find_field "$@"; }
status_field() { # NODE FIELD: waits for a node that is slow
    local found
    eventually "the status of node $1" find_field_of_running "$1" "$2"
    echo "$found"
}
find_all() { # FIELD...: sets $lines, and is true if all nodes that were started answer
    [ ${#CLUSTER_PID[@]} != 0 ] || die "no node runs"
    lines=$(status_fields "$@")
    [ "$(grep -c . <<< "$lines")" -ge $((${#CLUSTER_PID[@]} * CLUSTER_GROUPS)) ]
}
has_level() { # LEVEL: waits for the answers of all nodes, and is true if each has at least this feature level
    local lines
    eventually "all nodes to answer" find_all level
    [ "$(sort -n <<< "$lines" | sed -n 1p)" -ge "$1" ]
}
await_level() { eventually "feature level $1" has_level "$1"; }
await_health() { eventually "a healthy cluster" ends_with 0 healthy conclave status --check; }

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
has_recovered() { [ "$(status_field "$1" recovering)" = no ]; } # NODE
wait_recovered() { eventually "node $1 to recover" has_recovered "$1"; } # NODE: waits until it votes again

answers_or_has_ended() { ! running "$1" || answers_status "$1"; }
# For tests in which these nodes must not elect a leader: waits until they are up, and then for ten election timeouts.
give_time_to_elect() { # NODE...
    local node
    for node in "$@"; do eventually "node $node to start" answers_or_has_ended "$node"; done
    sleep 1.5
}

all_agree_on() { # FIELD...: all running nodes answer, and those of each group have the same values
    local lines
    find_all group "$@" && [ "$(sort -u <<< "$lines" | wc -l)" = "$CLUSTER_GROUPS" ]
}
logs_are_equal() { all_agree_on durable; }
# The leader adds an entry from time to time, so this can take several tries.
states_equal() {
    eventually "all nodes to have the same index and the same hash" all_agree_on applied state_hash
    say "all nodes have the same state"
}

# ---------------------------------------------------------------- status ports

status_address() { echo "127.0.0.1:$((20000 + CLUSTER_KEY % 12000 + 40 + $1))"; } # NODE

# monitored_begin BUILD PORT [TEXT]: starts nodes with status ports, and with this text in their configurations.
monitored_begin() {
    local node
    cluster_test_prepare "$1" "$2"
    for node in $(seq "$CLUSTER_NODES"); do
        printf '[status]\nlisten = %s\n%b\n' "$(status_address "$node")" "${3:-}" >> "$CLUSTER_DIR/node$node.ini"
        cluster_start "$node"
    done
    for node in $(seq "$CLUSTER_NODES"); do port_answers "$node" /health 200 '^ok'; done
}

fetch() { in_net curl -s --noproxy '*' --max-time 20 "http://$(status_address "$1")$2" "${@:3}"; } # NODE PATH [OPTION...]
port_has_answer() { # NODE PATH STATUS PATTERN
    [ "$(fetch "$1" "$2" -o "$CLUSTER_DIR/said" -w '%{http_code}')" = "$3" ] && grep -Eq -- "$4" "$CLUSTER_DIR/said"
}
port_answers() { eventually "$3 and '$4' from $2 of node $1" port_has_answer "$@"; } # NODE PATH STATUS PATTERN
