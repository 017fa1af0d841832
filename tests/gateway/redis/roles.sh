#!/usr/bin/env bash
# roles.sh BUILD certificate|password: a role that is limited to team-a/ reaches nothing else with Redis' commands.
export CLUSTER_NODES=1
. "$(dirname "$0")/../users/lib.sh"
WAY=$2

# Sets $CLI to the command for this user. "-" has no credentials.
choose_cli() { # NAME
    CLI=(redis-cli --tls --cacert listener.crt -p "$port" --no-auth-warning)
    [ "$1" != - ] || return 0
    if [ "$WAY" = password ]; then CLI+=(--user "$1" --pass "$(password_of "$1")"); else CLI+=(--cert "$1.pem" --key "$1.pem"); fi
}
redis_as() { # NAME ARGUMENT...
    choose_cli "$1"
    "${CLI[@]}" "${@:2}"
}
listen_as() { # FILE NAME ARGUMENT...
    choose_cli "$2"
    stdbuf -oL "${CLI[@]}" "${@:3}" > "$1" 2>&1 &
    BACKGROUND+=($!)
    shows "$1" subscribe
}
lines_as() { printf '%s\n' "${@:2}" | redis_as "$1"; } # NAME COMMAND...

needs_programs redis-cli
users_prepare "$1"
users_start
make_user alice read,write:team-a/
make_user bob read,write:team-b/
make_user writer write:team-a/
secure_gateway_start 1 '[redis]\nlisten = 127.0.0.1:0\nflush = on'
port=$(redis_port 1)
prints OK redis_as bob set team-b/secret hidden

headline "its own keys"
prints OK redis_as alice set team-a/lock mine nx px 600000
prints OK redis_as alice -3 set team-a/large "$(printf 'x%.0s' {1..20000})"
prints mine as alice.pem get team-a/lock
says user=alice redis_as alice client info

headline "a stranger"
for command in 'get team-a/lock' ping info 'hello 3' 'subscribe team-a/news' 'script load x' multi; do
    # shellcheck disable=SC2086 # several words
    says NOAUTH redis_as - $command
done
says WRONGPASS redis_as - auth wrong
says WRONGPASS redis_as - auth bob "$(password_of alice)"
says 'unauthenticated multibulk length' redis_as - del {1..20}
prints 'OK\nmine\nRESET\nNOAUTH Authentication required.' lines_as - "auth $(password_of alice)" 'get team-a/lock' reset ping

headline "other keys"
for command in 'get team-b/secret' 'exists team-b/missing' 'mget team-a/lock team-b/secret' 'set team-b/secret x' \
    'set team-b/secret x nx' 'del team-b/missing' 'rename team-a/lock team-b/new' 'mset team-a/new 1 team-b/secret 2' \
    'zunionstore team-a/new 1 team-b/secret' 'sdiffstore team-b/new team-a/missing' \
    'blpop team-b/list 0' 'watch team-b/secret' 'conclave.token team-b/secret' 'publish team-b/news x' flushall flushdb; do
    says NOPERM lines_as alice "$command"
done
choose_cli alice
says NOPERM timeout 10 "${CLI[@]}" subscribe team-b/news
says 'NOPERM.* read "~redis/0/1/team-a/lock"' redis_as alice -n 1 get team-a/lock
says NOPERM redis_as alice eval "redis.call('set', 'team-a/new', 1) return redis.pcall('get', 'team-b/secret')" 0
says NOPERM lines_as alice multi 'set team-a/new 1' 'get team-b/secret' exec
may() { redis_as alice eval "return tostring(redis.acl_check_cmd(unpack(ARGV)))" 0 "$@"; }
prints true may zunionstore team-a/new 1 team-a/lock weights 2
for command in 'get team-b/secret' 'mset team-a/new 1 team-b/new 2' 'zunion 2 team-a/lock team-b/secret' 'publish team-b/news x'; do
    # shellcheck disable=SC2086 # several words
    prints false may $command
done
prints 'team-a/large\nteam-a/lock' redis_as alice keys '*'
prints 2 redis_as alice dbsize
prints hidden redis_as bob get team-b/secret

headline "who may only write sees no values"
prints OK redis_as writer set team-a/written 1
for command in 'set team-a/lock x get' 'append team-a/lock x' 'incr team-a/written'; do says NOPERM lines_as writer "$command"; done

headline "quotas"
conclave identity set writer writer --quota keys=2 > /dev/null
prints OK redis_as writer set team-a/second 2
says OOM redis_as writer set team-a/third 3
conclave identity set bob bob --quota keys=2 > /dev/null
prints OK redis_as bob set team-b/lock mine
prints 1 redis_as bob eval "redis.call('lpush', 'team-b/signal', 1) return redis.call('del', 'team-b/lock')" 0
prints 1 redis_as bob eval "redis.call('publish', 'team-b/free', 1) return redis.call('del', 'team-b/signal')" 0

headline "messages, a smaller role and a revocation"
listen_as all.log alice psubscribe '*'
listen_as own.log alice subscribe team-a/news
listen_as bob.log bob subscribe team-b/news
choose_cli bob
"${CLI[@]}" blpop team-b/list 0 > waiter.log 2>&1 &
BACKGROUND+=($!)
eventually "the waiter" ends_with 0 blocked_clients:1 redis_as bob info
prints '' redis_as alice pubsub channels 'team-b/*'
prints 0 redis_as alice client kill user bob
says user=alice redis_as alice client list
lacks user=bob said || die "a user sees the connections of another"
expect 0 redis_as bob publish team-b/news hidden
expect 0 redis_as writer del team-a/second
expect 0 redis_as alice publish team-a/news first
shows all.log first
shows own.log first
shows bob.log hidden
conclave role set alice read:team-a/o > /dev/null
prints '' redis_as alice pubsub channels
conclave identity revoke bob --file "bob.$([ "$WAY" = password ] && echo key || echo pem)" > /dev/null
make_user reporter read,write:
prints 1 redis_as reporter rpush team-b/list later
shows waiter.log 'NOAUTH\|NOPERM'
prints 1 redis_as reporter llen team-b/list
for channel in team-a/news team-b/news; do expect 0 redis_as reporter publish $channel later; done
expect 0 redis_as reporter publish team-a/open last
shows all.log last
shows own.log 'closed\|Error'
shows bob.log 'closed\|Error'
lacks -q 'hidden\|later' all.log own.log || die "a subscriber has seen too much: $(cat all.log own.log)"
lacks -q later bob.log || die "a revoked subscriber has gone on"
says 'NOAUTH\|WRONGPASS' redis_as bob get team-b/secret
users_end
