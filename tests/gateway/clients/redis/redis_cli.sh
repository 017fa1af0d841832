#!/usr/bin/env bash
# redis-cli with both versions of the protocol, and its modes for scripts, pipes, scans and messages.
#
#   redis_cli.sh BUILD
. "$(dirname "$0")/lib.sh"

cli() { redis-cli "-$protocol" --no-raw "$@"; }
cli_start() { # FILE ARGUMENT...
    : > "$CLUSTER_DIR/$1"
    stdbuf -oL redis-cli "-$protocol" --raw "${@:2}" >> "$CLUSTER_DIR/$1" 2>&1 &
}

check_lock() {
    echo "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0" > "$CLUSTER_DIR/unlock.lua"
    must_match OK cli set job me nx px 600000
    must_match '\(nil\)' cli set job you nx px 600000
    must_match '\(integer\) (5[0-9]{2}|60[01])' cli ttl job
    if ! uses_redis; then
        must_match me conclave get job
        must_match '\(integer\) [1-9][0-9]*' cli conclave.token job me
    fi
    must_match '\(integer\) 0' cli --eval "$CLUSTER_DIR/unlock.lua" job , you
    must_match '\(integer\) 1' cli --eval "$CLUSTER_DIR/unlock.lua" job , me
    must_match OK cli set job you nx px 100
    eventually "the lock to expire" output_matches OK cli set job me nx
}

check_values() {
    must_match OK cli -x set binary < <(printf 'a\0\r\n\377')
    must_match '"a\\x00\\r\\n\\xff"' cli get binary
    must_match '\(integer\) 1' cli hset hash field value
    must_match '1\) "field" 2\) "value"|1# "field" => "value"' cli hgetall hash
    must_match '\(error\) WRONGTYPE .*' cli get hash
    must_match '\(error\) ERR unknown command .*' cli nonsense
    must_match '1 2 3' cli --raw -r 3 incr counter
}

check_databases_and_instances() {
    must_match OK cli -n 1 set place database
    must_match OK cli -p 6380 set place instance
    must_match '\(nil\)' cli get place
    must_match '"database"' cli -u redis://127.0.0.1:6379/1 get place
    must_match '"instance"' cli -p 6380 get place
}

check_transaction() {
    must_match 'OK OK QUEUED QUEUED OK 2' cli --raw <<< $'watch sum\nmulti\nset sum 1\nincr sum\nexec'
}

check_pipe_and_scan() {
    must_match '.*errors: 0, replies: 2000' cli --pipe < <(seq -f 'SET many/%g 1' 2000)
    [ "$(cli --scan --pattern 'many/*' | sort -u | wc -l)" = 2000 ] || die "--scan has not listed 2000 keys"
    must_match '.*Biggest +hash found .*hash.* has 1 fields.*' cli --bigkeys
}

check_waiting() {
    cli_start popped blpop queue 0
    must_match '\(integer\) 1' cli rpush queue item
    file_gets popped 'queue item'
    cli_start news subscribe news
    file_gets news 'subscribe news 1'
    must_match '\(integer\) 1' cli publish news hello
    file_gets news 'subscribe news 1 message news hello'
    stop_process $!
    eventually "the subscription to end" output_matches 'news 0' cli --raw pubsub numsub news
}

# On a terminal, redis-cli first asks the server for the documentation of its commands.
check_terminal() {
    must_match '.*127.0.0.1:6379> .*PONG.*' env TERM=dumb REDISCLI_HISTFILE=/dev/null \
        script --quiet --command "redis-cli -$protocol" /dev/null <<< $'ping\nquit'
}

needs_programs redis-cli script
redis_begin "$1"
for protocol in 2 3; do
    for check in lock values databases_and_instances transaction pipe_and_scan waiting terminal; do
        say "RESP $protocol: $check"
        "check_$check"
    done
    must_match OK cli flushall
done
cluster_test_end
