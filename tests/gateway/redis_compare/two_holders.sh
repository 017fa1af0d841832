#!/usr/bin/env bash
# Runs the same lock workload against Redis with a replica and against Conclave, kills the primary or the leader again and
# again, and counts how often two clients held one lock.
#
#   two_holders.sh BUILD [--kills N] [--only redis|conclave]
#
# Each row of the table has 20 kills, or N, of one kind:
#   kill        SIGKILL. On loopback, Redis has then already sent all that it has acknowledged to its replica
#   cut, kill   the victim first loses its network to the other servers for 50 ms. Clients still reach it
#   + gateway   one of Conclave's two gateways is killed together with the leader
#
# The script promotes Redis' replica at once. Conclave's three nodes elect a leader by themselves. Each victim starts
# again, and catches up before the next kill. holders.py has the workload, and explains the columns.
#
# The test fails if Conclave loses a lock or has two holders, or if the clients stop getting locks. It also fails if 20
# cuts give Redis no second holder, because the workload would then prove nothing. Needs root.
. "$(dirname "$0")/lib.sh"

CUT_SECONDS=0.05
REDIS_PORTS=(6380 6381)
GATEWAY_PORTS=(6391 6392)
REPLICATION_ADDRESS=127.0.0.2 # Redis' replica connects from here, and its clients from 127.0.0.1

compare_begin "$@"
needs_programs nft
build=$1 kills=20 only=''
shift
while [ $# -gt 0 ]; do
    case $1:${2:-} in
    --kills:[1-9] | --kills:[1-9][0-9] | --kills:[1-9][0-9][0-9]) kills=$2 ;;
    --only:redis | --only:conclave) only=$2 ;;
    *) die "cannot use '$*'; see --help" ;;
    esac
    shift 2
done

# ---------------------------------------------------------------- the network

cut_network() { # MATCH MATCH: drops the packets of both directions
    nft "add table ip cut; add chain ip cut input { type filter hook input priority 0; };
        add rule ip cut input $1 counter drop; add rule ip cut input $2 counter drop"
    sleep $CUT_SECONDS
}
repair_network() {
    dropped=$((dropped + $(nft --json list table ip cut | jq '[.. | .packets? // 0] | add')))
    nft delete table ip cut
}

# ---------------------------------------------------------------- Redis

declare -A REDIS_PID
redis_start() { # PORT [OPTION...]
    "$CLUSTER_DIR/redis-server" --bind 127.0.0.1 --port "$1" --bind-source-addr $REPLICATION_ADDRESS --protected-mode no \
        --dir "$CLUSTER_DIR" --dbfilename "$1.rdb" --save '' --repl-diskless-sync-delay 0 "${@:2}" >> "$CLUSTER_DIR/redis$1.log" &
    REDIS_PID[$1]=$!
}
# After a full synchronization, the primary sends further writes only when the replica has reported back, up to a
# second later. The first WAIT can succeed before that, because its write may be part of the synchronization.
replica_follows() {
    [ "$(printf 'SET probe 1\nWAIT 1 100\nSET probe 2\nWAIT 1 100\n' | redis-cli -p "$primary" 2>&1 | xargs)" = 'OK 1 OK 1' ]
}
replica_start() {
    redis_start "$replica" --replicaof 127.0.0.1 "$primary"
    eventually "Redis' replica" replica_follows
}

redis_fail_over() { # FAULT
    local victim=$primary
    [ "$1" = kill ] || cut_network "ip saddr $REPLICATION_ADDRESS" "ip daddr $REPLICATION_ADDRESS"
    kill_process "${REDIS_PID[$victim]}"
    primary=$replica replica=$victim
    redis-cli -p "$primary" replicaof no one > /dev/null
    tell_workload killed
    [ "$1" = kill ] || repair_network
    replica_start
}

# ---------------------------------------------------------------- Conclave

redis_gateway_start() { open_gateway_start "$1" --redis-listen "127.0.0.1:${GATEWAY_PORTS[$1 - 1]}"; } # NUMBER

conclave_fail_over() { # FAULT NUMBER
    local victim port nodes gateway=$(($2 % 2 + 1))
    victim=$(a_leader)
    port=$(endpoint "$victim" | cut -d : -f 2) nodes="{ ${ENDPOINTS//127.0.0.1:/} }"
    [ "$1" = kill ] || cut_network "udp sport $port udp dport $nodes" "udp sport $nodes udp dport $port"
    cluster_signal KILL "$victim"
    [[ $1 != *gateway ]] || gateway_kill "$gateway"
    cluster_reap "$victim"
    tell_workload killed
    [ "$1" = kill ] || repair_network
    cluster_start "$victim"
    [[ $1 != *gateway ]] || redis_gateway_start $gateway
    wait_caught_up "$victim"
}

# ---------------------------------------------------------------- the rows

tell_workload() { # WORD
    echo "$1" >&"$to_workload"
    read -r answer <&"$from_workload" || die "the workload has failed"
}
print_row() { printf '  %-9s %-20s %6s %8s %8s %10s %10s %6s %8s\n' "$@"; }

# Sets $lost and $two_holders.
measure() { # SYSTEM FAULT PORT...
    local number workload to_workload from_workload answer dropped=0 granted fewest pause outlasted
    rm -f "$CLUSTER_DIR"/{orders,answers}
    mkfifo "$CLUSTER_DIR"/{orders,answers}
    python3 tests/gateway/redis_compare/holders.py "${@:3}" < "$CLUSTER_DIR/orders" > "$CLUSTER_DIR/answers" &
    workload=$!
    exec {to_workload}> "$CLUSTER_DIR/orders" {from_workload}< "$CLUSTER_DIR/answers"
    tell_workload wait
    for number in $(seq "$kills"); do
        # Without its standard error, bash does not announce each killed process.
        "${1,}_fail_over" "$2" "$number" 2> >(grep -v ' Killed ' >&2)
        tell_workload wait
    done
    tell_workload end
    wait $workload
    exec {to_workload}>&- {from_workload}<&-
    read -r granted fewest pause outlasted lost two_holders <<< "$answer"
    print_row "$1" "$2" "$kills" "$granted" "$fewest" "$pause ms" "$outlasted" "$lost" "$two_holders"
    [ "$2" = kill ] || [ $dropped -gt 0 ] || die "the cuts have dropped no packet"
    [ "$outlasted" -gt 0 ] || die "no lock was held for a whole failover, so its loss could not have been seen"
}

CLUSTER_PROFILE=default TEST_DURABILITY=disk cluster_test_prepare "$build" udp
echo
print_row '' '' '' locks fewest longest 'held over' locks two
print_row system fault kills granted 'per kill' pause 'a failover' lost holders

if [ "$only" != conclave ]; then
    primary=${REDIS_PORTS[0]} replica=${REDIS_PORTS[1]}
    redis_link
    redis_start "$primary"
    replica_start
    for fault in kill 'cut, kill'; do measure Redis "$fault" "${REDIS_PORTS[@]}"; done
    [ "$two_holders" -gt 0 ] || [ "$kills" -lt 20 ] || die "Redis has had no second holder, so this workload proves nothing"
    for port in "${REDIS_PORTS[@]}"; do kill_process "${REDIS_PID[$port]}" 2> /dev/null; done
fi
if [ "$only" != redis ]; then
    cluster_start 1 2 3
    cluster_wait_leader
    for number in 1 2; do redis_gateway_start $number; done
    for fault in kill 'cut, kill' 'cut, kill + gateway'; do
        measure Conclave "$fault" "${GATEWAY_PORTS[@]}"
        [ $((lost + two_holders)) = 0 ] || die "Conclave has lost a lock, or has granted one twice"
    done
fi
echo
cluster_test_end
