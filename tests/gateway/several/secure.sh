#!/usr/bin/env bash
# In a secure cluster, gateways that may only read are one service, and no other reader can join it.
export CLUSTER_NODES=1
. "$(dirname "$0")/../users/lib.sh"

declare -A PORT
start() { # NUMBER [LINES]
    secure_gateway_start "$1" "[service]\nttl = 600s\n[redis]\nlisten = 127.0.0.1:0\n${2:-}"
    PORT[$1]=$(redis_port "$1")
}
choose() { CLI=(redis-cli --tls --cacert listener.crt -p "${PORT[$1]}" --no-auth-warning --user "$2" --pass "$(password_of "$2")"); }
redis_at() { choose "$1" "$2" && "${CLI[@]}" "${@:3}"; } # GATEWAY USER ARGUMENT...
listen_at() { # FILE GATEWAY USER CHANNEL
    choose "$2" "$3"
    stdbuf -oL "${CLI[@]}" subscribe "$4" > "$1" 2>&1 &
    BACKGROUND+=($!)
    shows "$1" subscribe
}
members() { post alice cluster/member/list '{"linearizable": true}' | jq -r '.members[].clientURLs[]'; }

needs_programs redis-cli
users_prepare "$1"
users_start
make_user alice read:team-a/
make_user bob read,write:team-b/
make_user auditor read:

headline "a reader that is no gateway cannot register, although it is the first"
OWN=auditor.pem start 3
shows gateway3.log 'do not let this identity register'
prints 'team-a/lock\n0' redis_at 3 alice pubsub numsub team-a/lock
start 1
start 2
prints "${GATEWAY_URL[1]}\n${GATEWAY_URL[2]}" members

headline "a gateway with another kind of security is not named"
start 4 '[users]\nidentity = gateway'
prints "${GATEWAY_URL[1]}\n${GATEWAY_URL[2]}" members

headline "subscribers are counted for those who may read their channels"
listen_at lock 1 alice team-a/lock
prints 'team-a/lock\n1' redis_at 2 alice pubsub numsub team-a/lock
prints 'team-a/lock\n0' redis_at 2 bob pubsub numsub team-a/lock
prints '' redis_at 2 bob pubsub channels

headline "Sentinel's answers need a login, but no permission"
says NOAUTH redis-cli --tls --cacert listener.crt -p "${PORT[2]}" sentinel masters
prints "127.0.0.1\n${PORT[1]}" redis_at 2 alice sentinel get-master-addr-by-name mymaster
listen_at news 2 alice +switch-master
gateway_stop 1
shows news "mymaster 127.0.0.1 ${PORT[1]} 127.0.0.1 ${PORT[2]}"
users_end
