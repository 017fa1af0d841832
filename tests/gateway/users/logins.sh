#!/usr/bin/env bash
# logins.sh BUILD: passwords, tokens and certificates at two gateways, their limits, and shutting a gateway out.
. "$(dirname "$0")/lib.sh"

users_prepare "$1"
users_start
for name in alice bob carol; do make_user $name read,write:team-a/; done
make_credentials nobody
conclave credentials new gateway --authority keys/authority --out second.pem > /dev/null
secure_gateway_start 1 '[users]\nlimit = 2'
OWN=second.pem secure_gateway_start 2 '[users]\nidle = 1s'
log_in() { post - auth/authenticate "$(jq -n --arg name "$1" --arg password "$2" '$ARGS.named')"; } # NAME PASSWORD
with_token() { post - kv/range '{"key": <team-a/one>}' -H "Authorization: $1"; } # TOKEN
wrong_password() { printf %08d "$1" && password_of alice | cut -c9-; } # NUMBER
failed='etcdserver: authentication failed, invalid user ID or password'

headline "a token works at each gateway, also after a restart"
expect 0 etcd_as alice put team-a/one 1
token=$(log_in alice "$(sed 's/$/\r/' alice.key)" | jq -r .token)
gateway_stop 1
secure_gateway_start 1 '[users]\nlimit = 2'
for number in 2 1; do AT=$number says kvs with_token "$token"; done
GATEWAY_URL[3]=${GATEWAY_URL[1]},${GATEWAY_URL[2]}
AT=3 WAY=password expect 0 etcd_as alice lock team-a/lock true

headline "wrong passwords and tokens"
says "$failed" log_in alice secret
says "$failed" log_in bob "$(password_of alice)"
says "$failed" log_in alice "$(wrong_password 1)"
says "$failed" log_in nobody "$(password_of nobody)"
says 'etcdserver: invalid auth token' with_token abcdefghijklmnop.42
says 'etcdserver: invalid auth token' with_token "$(wrong_password 2)"
says 'etcdserver: invalid auth token' post - watch '{"create_request": {"key": <team-a/one>}}' -H 'Authorization: old.1'
is_denied etcd_as nobody get team-a/one
says clientURLs post - cluster/member/list '{}'

headline "guesses disturb neither the user of that name, nor a new one at another address"
opened=$(metric 1 users_opened_total)
for number in $(seq 40); do
    with_token "$(wrong_password "$number")" > "guess$number" &
    guessers+=($!)
done
says kvs with_token "$token"
says kvs post bob kv/range '{"key": <team-a/one>}' --interface 127.0.0.2
wait "${guessers[@]}"
[ "$(cat guess* | grep -o '"message":"etcdserver: invalid auth token' | wc -l)" = 40 ] || die "guesses: $(cat guess*)"
prints $((opened + 1)) metric 1 users_opened_total

headline "the limit of users, and idle ones"
start_as alice.log alice watch team-a/one --rev 1
shows alice.log PUT
start_as bob.log bob watch team-a/one --rev 1
shows bob.log PUT
says '\[users\] limit' post carol kv/range '{"key": <team-a/one>}'
kill "${BACKGROUND[1]}"
carol_reads() { [[ $(post carol kv/range '{"key": <team-a/one>}') == *kvs* ]]; }
eventually "carol to take the place of bob" carol_reads
eventually "idle handles to be closed" metric_is 2 users 0

headline "whom a gateway may not act for"
cp keys/admin/admin.pem admin.pem
says '\[security\] administrators' etcd_as admin get team-a/one
says 'a gateway or a node' etcd_as gateway get team-a/one
any_logs 'refused the handshake of "admin" .* through the gateway "gateway"'

headline "a gateway that is not listed has users with passwords only"
make_user unlisted read:
OWN=unlisted.pem secure_gateway_start 3
AT=3 says '\[security\] gateways' etcd_as alice get team-a/one
AT=3 WAY=password prints 1 etcd_as alice get team-a/one --print-value-only
gateway_stop 3

headline "wrong passwords leave no sockets behind"
secure_gateway_start 3
# find fails if a descriptor is closed while it runs, even with -ignore_readdir_race.
sockets() { { find "/proc/${GATEWAY_PID[3]}/fd" -lname 'socket:*' 2> /dev/null || true; } | grep -c .; }
before=$(sockets)
for number in 1 2 3; do AT=3 says "$failed" log_in alice "$(wrong_password $number)"; done
are_closed() { [ "$(sockets)" -le "$before" ]; }
eventually "their handles to be closed" are_closed
gateway_stop 3

headline "a gateway loads again if its own role has hidden a change, even for a moment"
make_user narrowed read: write:
OWN=narrowed.pem secure_gateway_start 3 '[users]\nidentity = gateway'
AT=3 expect 0 etcd_as - get hidden
kill -STOP "${GATEWAY_PID[3]}"
conclave role set narrowed read:team-a/ > /dev/null
conclave put hidden 1 > /dev/null
conclave role set narrowed read: write: > /dev/null
kill -CONT "${GATEWAY_PID[3]}"
AT=3 says '^1$' etcd_as - get hidden
gateway_stop 3

headline "a gateway with the identity of its application"
OWN=alice.pem secure_gateway_start 3 '[users]\nidentity = gateway'
AT=3 expect 0 etcd_as - put team-a/one 2
AT=3 WAY=password says '^2$' etcd_as bob get team-a/one
AT=3 says 'etcdserver: authentication is not enabled' log_in alice secret
AT=3 is_denied etcd_as - get started
gateway_stop 3

headline "a revoked gateway acts for nobody, and its clients go on at the other one"
shows alice.log '^2$'
conclave identity revoke gateway --file gateway.pem > /dev/null
AT=2 expect 0 etcd_as alice put team-a/one 3
for name in alice bob; do post $name kv/put '{"key": <team-a/one>, "value": <stolen>}' > said 2>&1 || true; done
prints 3 conclave get team-a/one
lacks -q '^3$' alice.log || die "the revoked gateway still reports events"
kill -KILL "${GATEWAY_PID[1]}" 2> /dev/null || true
gateway_forget 1

headline "nodes that accept no passwords"
for node in 1 2 3; do
    set_key $node pre_shared off
    restart $node
done
AT=2 WAY=password says 'pre_shared = off' etcd_as carol get team-a/one
AT=2 prints 3 etcd_as carol get team-a/one --print-value-only
users_end
