#!/usr/bin/env bash
# A mirror is always a little behind, and far behind after a pause. Clients must not notice.
# shellcheck source=tests/gateway/etcd/lib.sh
. "$(dirname "$0")/lib.sh"
needs_programs python3

cluster_test_begin "$1" udp
long_timeout_gateway_start 1
long_timeout_gateway_start 2
for id in 1 2 3; do post 1 lease/grant "{\"ID\": $id, \"TTL\": 600}" > /dev/null; done
enter() { # GATEWAY PATH NAME LEASE
    post "$1" "$2" "{\"name\": \"$(encoded "$3")\", \"lease\": $4, \"value\": \"$(encoded "$4")\"}"
}
has_observed() { [ "$(jq -j '.result.kv.value | @base64d' "$CLUSTER_DIR/observed")" = "$1" ]; }

headline "a waiter whose grant has begun and ended during a pause of its gateway gets nothing"
enter 1 lock/lock job 1 > /dev/null
enter 1 election/campaign chief 1 > /dev/null
enter 2 lock/lock job 2 > "$CLUSTER_DIR/locked" &
enter 2 election/campaign chief 2 > "$CLUSTER_DIR/elected" &
enter 2 election/observe chief 0 > "$CLUSTER_DIR/observed" &
eventually "the waiters and the observer" metric_is 2 watchers 3
kill -STOP "${GATEWAY_PID[2]}"
post 1 lease/revoke '{"ID": 1}' > /dev/null
seq -f "put other/%g $(printf '%0500d' 0)" 500 | conclave shell --fail-at-end > /dev/null
post 1 lease/revoke '{"ID": 2}' > /dev/null
enter 1 lock/lock job 3 > /dev/null
enter 1 election/campaign chief 3 > /dev/null
kill -CONT "${GATEWAY_PID[2]}"
for answer in locked elected; do
    eventually "an answer" test -s "$CLUSTER_DIR/$answer"
    grep -q "session is expired" "$CLUSTER_DIR/$answer" || die "it is $answer beside the holder"
done
eventually "the first and the last leader, and no other" has_observed 13

headline "progress is never older than a put that the gateway has acknowledged"
expect 0 python3 -B tests/gateway/etcd/clients.py progress "$(gateway_address 1)"

headline "a revision that was rounded to 14 digits loses no event, and decides nothing"
write() { post 1 kv/put "{\"key\": \"$(encoded "$1")\", \"value\": \"$(encoded "$2")\"}" | jq -r .header.revision; }
revision=$(write other x)
while [[ $revision != *[5-7]? ]]; do
    seq -f 'put other %g' 19 | conclave shell --fail-at-end > /dev/null
    revision=$(write other x)
done
rounded=$(printf %.13e $((revision + 1)))
write route a > /dev/null
post 1 watch "{\"create_request\": {\"key\": \"$(encoded route)\", \"start_revision\": $rounded}}" > "$CLUSTER_DIR/rounded" &
eventually "the event" watch_has_seen rounded a
key="\"key\": \"$(encoded route)\""
for request in "kv/range {$key, \"revision\": $rounded}" "kv/range {$key, \"min_mod_revision\": \"$rounded\"}" \
    "kv/txn {\"compare\": [{$key, \"target\": \"MOD\", \"mod_revision\": $rounded}]}" \
    "election/resign {\"leader\": {$key, \"rev\": $rounded}}"; do
    ends_with 0 "exponent form" post 1 "${request%% *}" "${request#* }" || die "it is not refused: $request"
done
ends_with 0 "invalid value" post 1 lease/revoke '{"ID": 7.5878452134568e+18}' || die "a rounded lease is not refused"
cluster_test_end
