#!/usr/bin/env bash
# redis-cli with both versions of the protocol, and its modes for scripts, pipes, scans and messages.
#
#   redis_cli.sh BUILD
. "$(dirname "$0")/lib.sh"
. tests/clients/etcdctl_checks.sh # for `says` and its relatives

cli() { redis-cli "-$protocol" --no-raw "$@"; }
cli_start() { # FILE ARGUMENT...
    : > "$CLUSTER_DIR/$1"
    stdbuf -oL redis-cli "-$protocol" --raw "${@:2}" >> "$CLUSTER_DIR/$1" 2>&1 &
}

check_lock() {
    echo "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1]) or 0" > "$CLUSTER_DIR/unlock.lua"
    says OK cli set job me nx px 600000
    says '\(nil\)' cli set job you nx px 600000
    says '\(integer\) (5[0-9]{2}|60[01])' cli ttl job
    if ! uses_redis; then
        says me conclave get job
        says '\(integer\) [1-9][0-9]*' cli conclave.token job me
    fi
    says '\(integer\) 0' cli --eval "$CLUSTER_DIR/unlock.lua" job , you
    says '\(integer\) 1' cli --eval "$CLUSTER_DIR/unlock.lua" job , me
    says OK cli set job you nx px 100
    eventually "the lock to expire" prints OK cli set job me nx
}

check_values() {
    says OK cli -x set binary < <(printf 'a\0\r\n\377')
    says '"a\\x00\\r\\n\\xff"' cli get binary
    says '\(integer\) 1' cli hset hash field value
    says '1\) "field" 2\) "value"|1# "field" => "value"' cli hgetall hash
    says '\(error\) WRONGTYPE .*' cli get hash
    says '\(error\) ERR unknown command .*' cli nonsense
    says '1 2 3' cli --raw -r 3 incr counter
}

check_databases_and_instances() {
    says OK cli -n 1 set place database
    says OK cli -p 6380 set place instance
    says '\(nil\)' cli get place
    says '"database"' cli -u redis://127.0.0.1:6379/1 get place
    says '"instance"' cli -p 6380 get place
}

check_transaction() {
    says 'OK OK QUEUED QUEUED OK 2' cli --raw <<< $'watch sum\nmulti\nset sum 1\nincr sum\nexec'
}

check_pipe_and_scan() {
    says '.*errors: 0, replies: 2000' cli --pipe < <(seq -f 'SET many/%g 1' 2000)
    [ "$(cli --scan --pattern 'many/*' | sort -u | wc -l)" = 2000 ] || die "--scan has not listed 2000 keys"
    says '.*Biggest +hash found .*hash.* has 1 fields.*' cli --bigkeys
}

check_waiting() {
    cli_start popped blpop queue 0
    says '\(integer\) 1' cli rpush queue item
    file_gets popped 'queue item'
    cli_start news subscribe news
    file_gets news 'subscribe news 1'
    says '\(integer\) 1' cli publish news hello
    file_gets news 'subscribe news 1 message news hello'
    stop_process $!
    eventually "the subscription to end" prints 'news 0' cli --raw pubsub numsub news
}

# On a terminal, redis-cli first asks the server for the documentation of its commands.
check_terminal() {
    says '.*127.0.0.1:6379> .*PONG.*' env TERM=dumb REDISCLI_HISTFILE=/dev/null \
        script --quiet --command "redis-cli -$protocol" /dev/null <<< $'ping\nquit'
}

needs_programs redis-cli script
redis_begin "$1"
for protocol in 2 3; do
    for check in lock values databases_and_instances transaction pipe_and_scan waiting terminal; do
        say "RESP $protocol: $check"
        "check_$check"
    done
    says OK cli flushall
done
clients_end
