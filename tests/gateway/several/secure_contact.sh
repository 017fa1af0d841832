#!/usr/bin/env bash
# A gateway that has lost a secure cluster says so at once, also to clients that it cannot log in.
export CLUSTER_NODES=1
. "$(dirname "$0")/../users/lib.sh"

redis() { timeout 30 redis-cli --tls --cacert listener.crt -p "$port" "$@"; } # half of [cluster] timeout
redis_as() { redis --cert "$1.pem" --key "$1.pem" "${@:2}"; }                 # NAME ARGUMENT...

needs_programs redis-cli
users_prepare "$1"
users_start
make_user alice read:
make_user bob read:
secure_gateway_start 1 '[service]\nttl = 600s\n[redis]\nlisten = 127.0.0.1:0'
port=$(redis_port 1)

headline "without a leader, clients of Sentinel are sent to their next one"
kill -STOP "${CLUSTER_PID[1]}"
eventually "the loss of the leader" metric_is 1 has_leader 0
says '^LOADING No leader' redis_as alice sentinel get-master-addr-by-name mymaster
says '^LOADING No leader' redis auth bob "$(password_of bob)"
shows gateway1.log "could not check a client's credentials"

headline "with a leader, they log in"
kill -CONT "${CLUSTER_PID[1]}"
eventually "the leader" metric_is 1 has_leader 1
prints PONG redis_as alice ping
prints OK redis auth bob "$(password_of bob)"

headline "a gateway that was revoked registers again as soon as it has new credentials"
eventually "its entry" metric_is 1 registered 1
conclave identity revoke gateway
eventually "the refusal" metric_is 1 credentials_refused 1
chmod 644 listener.key # its entry must get a warning
shows gateway1.log 'do not let this identity register'
denied_s=$SECONDS
eventually "the loss of its entry" metric_is 1 registered 0
conclave credentials new gateway --authority keys/authority --out new.pem
mv new.pem gateway.pem
eventually "its new entry" metric_is 1 registered 1
[ $((SECONDS - denied_s)) -lt 50 ] || die "it has waited for a minute, as for an identity that may not register"
users_end
