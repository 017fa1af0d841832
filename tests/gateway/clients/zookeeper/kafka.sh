#!/usr/bin/env bash
# Three Kafka brokers on three nodes and two gateways. A producer writes all the time, and the controller is killed
# twice. The leader and a gateway are killed too: while all is well, and during each failover.
#
#   kafka.sh BUILD
. "$(dirname "$0")/lib.sh"

declare -A BROKER_PID

broker_start() { # NUMBER
    cat > "$CLUSTER_DIR/broker$1.properties" << END
broker.id=$1
listeners=PLAINTEXT://127.0.0.1:909$1
log.dirs=$CLUSTER_DIR/broker$1
zookeeper.connect=$(gateway_address 1),$(gateway_address 2)/kafka
zookeeper.connection.timeout.ms=120000
min.insync.replicas=2
auto.create.topics.enable=false
log.cleaner.enable=false
num.network.threads=1
num.io.threads=2
END
    "${JAVA[@]}" kafka.Kafka "$CLUSTER_DIR/broker$1.properties" >> "$CLUSTER_DIR/broker$1.log" 2>&1 &
    BROKER_PID[$1]=$!
}

client_start() {
    coproc { exec "${JAVA[@]}" "$HERE/kafka/Client.java" 2> "$CLUSTER_DIR/client.log"; }
    exec {FROM_CLIENT}<&"${COPROC[0]}" {TO_CLIENT}>&"${COPROC[1]}"
}

# Sets ANSWER, and is true if that is a number. Client.java has the words.
ask() { # WORD
    local number
    for number in "${!BROKER_PID[@]}"; do
        kill -0 "${BROKER_PID[$number]}" 2> /dev/null || die "broker $number has ended"
    done
    echo "$1" >&"$TO_CLIENT"
    read -r -t "$CLUSTER_PATIENCE" ANSWER <&"$FROM_CLIENT" || die "the client does not answer '$1'"
    echo "$1: $ANSWER" >> "$CLUSTER_DIR/answers.log"
    [[ $ANSWER =~ ^[0-9]+$ ]]
}
is() { ask "$1" && test "$ANSWER" "$2" "$3" || { sleep 0.5 && false; }; } # WORD TEST NUMBER, as for `test`
await_messages() { ask acknowledged && eventually "more messages" is acknowledged -ge $((ANSWER + 30)); }

# Sets GATEWAY to the number of the broker's gateway.
is_connected() { # BROKER
    GATEWAY=$(ss -Htnp state established | sed -n "s/.*:218\([12]\) *users:.*pid=${BROKER_PID[$1]},.*/\1/p")
    [[ $GATEWAY == [12] ]]
}

# Kills the leader and this broker's gateway. They return when the broker has moved to the other gateway.
disturb() { # BROKER
    local leader=() killed
    uses_zookeeper || leader=("$(a_leader)")
    eventually "broker $1 to have a connection" is_connected "$1"
    killed=$GATEWAY
    gateway_kill "$killed"
    cluster_kill "${leader[@]}"
    say "killed the leader, and gateway $killed, which broker $1 has used"
    eventually "broker $1 to move" is_connected "$1"
    await_messages
    cluster_start "${leader[@]}"
    clients_gateway_start "$killed"
    uses_zookeeper || wait_caught_up "${leader[0]}"
}

find_controller() {
    eventually "a controller" is controller -gt 0
    CONTROLLER=$ANSWER
}

fail_over() {
    local old=$CONTROLLER
    kill_process "${BROKER_PID[$old]}"
    unset "BROKER_PID[$old]"
    disturb $((old % 3 + 1))
    eventually "a new controller" is controller != "$old"
    eventually "two brokers" is brokers = 2
    find_controller
    say "the controller has moved from broker $old to $CONTROLLER"
    await_messages
    broker_start "$old"
    eventually "broker $old to catch up" is in-sync = 18
}

needs_jars kafka
export CLUSTER_PATIENCE=300 CLUSTER_PROFILE=default TEST_DURABILITY=disk CLASSPATH="$CACHE/kafka/*"
clients_begin "$1"
clients_gateway_start 2
for broker in 1 2 3; do broker_start $broker; done
client_start
eventually "three brokers" is brokers = 3
ask create || die "no topic: $ANSWER"
eventually "6 partitions with 3 replicas" is in-sync = 18
ask write
await_messages

find_controller
disturb "$CONTROLLER"
is controller = "$CONTROLLER" || die "the controller has changed with its gateway"
fail_over
fail_over

ask configure || die "a new setting is refused: $ANSWER"
eventually "the new setting to reach its broker" is setting = 3
ask read && count=$ANSWER && is acknowledged = "$count" || die "messages are lost, doubled or out of order: $ANSWER"
say "all $count messages have arrived once and in order"
ask delete || die "the topic is not deleted: $ANSWER"
eventually "no topics" is topics = 0
eventually "the topic's name to be free" is create = 0
# Kafka gets over the end of a session, so the checks above would not show it.
lacks 'session 0x.* has expired' "$CLUSTER_DIR"/broker?.log || die "a broker has lost its session"
for broker in 1 2 3; do kill_process "${BROKER_PID[$broker]}"; done
cluster_test_end
