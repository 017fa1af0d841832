#!/usr/bin/env bash
# `consul lock`, as a lock and as a semaphore, across two gateways.
#
#   lock.sh BUILD
. "$(dirname "$0")/lib.sh"

declare -A CONTENDER
# It runs until it is stopped, or the file NAME.end appears.
CHILD='trap "echo $NAME stopped >> events; exit" TERM; echo $NAME began >> events
until [ -e $NAME.end ] || [ ! -e events ]; do sleep 0.1; done; echo $NAME ended >> events'

contend() { # NAME GATEWAY PREFIX [OPTION...]
    NAME=$1 env --chdir "$CLUSTER_DIR" consul lock -http-addr "$(gateway_address "$2")" -name "$1" "${@:4}" "$3" "$CHILD" \
        > "$CLUSTER_DIR/$1.log" 2>&1 &
    CONTENDER[$1]=$!
    eventually "the session of $1" has_session "$1"
}
session_of() { # NAME
    curl --silent "http://$CONSUL_HTTP_ADDR/v1/session/list" | jq -r --arg name "$1" '.[] | select(.Name == $name).ID'
}
has_session() { [ -n "$(session_of "$1")" ]; }
destroy_session() { must_match true curl --silent -X PUT "http://$CONSUL_HTTP_ADDR/v1/session/destroy/$(session_of "$1")"; }
finish() { # NAME
    touch "$CLUSTER_DIR/$1.end"
    wait "${CONTENDER[$1]}" || die "consul lock has ended with status $? for $1"
}
events_stay() { # PATTERN
    sleep 1
    must_match "$1" cat "$CLUSTER_DIR/events"
}

check_one_command() {
    must_match true consul lock once 'echo $CONSUL_LOCK_HELD'
    expect 2 consul lock -child-exit-code once false
    must_match '' consul kv get -keys once/
}

check_lock() {
    contend a 1 lock
    file_gets events 'a began'
    contend b 2 lock
    must_match '.*timeout during lock acquisition' consul lock -timeout 1s lock true
    must_match '.*does not match semaphore use' consul lock -n 2 lock true
    finish a
    file_gets events 'a began a ended b began'
    finish b
    must_match 'Error! No key exists.*' consul kv get lock/.lock
}

check_semaphore() {
    contend c 1 slots -n 2
    file_gets events 'c began'
    contend d 2 slots -n 2
    file_gets events 'c began d began'
    contend e 2 slots -n 2
    events_stay 'c began d began'
    finish c
    file_gets events 'c began d began c ended e began'
    # A semaphore has no lock-delay, so the waiter may begin before the holder has stopped.
    contend f 1 slots -n 2
    destroy_session d
    file_gets events 'c began d began c ended e began (d stopped f began|f began d stopped)'
    finish e
    finish f
}

check_destroyed_session() {
    contend g 1 destroyed
    file_gets events 'g began'
    contend h 2 destroyed
    destroy_session g
    file_gets events 'g began g stopped h began'
    finish h
}

check_lost_cluster() {
    contend i 1 lost
    file_gets events 'i began'
    contend j 2 lost-slots -n 2
    file_gets events 'i began j began'
    if uses_consul; then kill_process "$REAL_SERVER_PID"; else cluster_signal STOP "${ALL_NODES[@]}"; fi
    # Their sessions last 30 s.
    wait_for 30 "the children to be stopped" output_matches 'i began j began [ij] stopped [ij] stopped' cat "$CLUSTER_DIR/events"
    if uses_consul; then real_server_start "$REAL_PORT"; else cluster_signal CONT "${ALL_NODES[@]}"; fi
    eventually "gateway 1 to return" is_healthy "$(gateway_address 1)"
    eventually "gateway 2 to return" is_healthy "$(gateway_address 2)"
}

needs_programs consul jq
export SHELL=/bin/sh
clients_begin "$1"
clients_gateway_start 2
for check in one_command lock semaphore destroyed_session lost_cluster; do
    say "$check"
    : > "$CLUSTER_DIR/events"
    "check_$check"
done
cluster_test_end
