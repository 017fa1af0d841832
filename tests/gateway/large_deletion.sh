#!/usr/bin/env bash
# Ranges with more keys than one commit can cover.
# shellcheck source=tests/gateway/lib.sh
. "$(dirname "$0")/lib.sh"

fill() { # PREFIX TRANSACTIONS: 100 keys in each
    local number
    for number in $(seq "$2"); do
        seq -f "$1$number/%g" 100 | jq -cRn '{success: [inputs | {request_put: {key: @base64}}]}' | post 1 kv/txn @-
    done > /dev/null
}
count() { post 1 kv/range "{$(range_of "$1"), \"count_only\": true}" | jq -r '.count // 0'; }
range_of() { echo "\"key\": \"$(encoded "$1/")\", \"range_end\": \"$(encoded "${1}0")\""; }

cluster_test_begin "$1" udp
gateway_start 1
long=$(printf 'long%.0s' {1..70})
seq -f 'put short/%g x' 70000 | conclave shell > /dev/null
fill "$long/" 25
etcd 1 put short0 stays > /dev/null
etcd 1 put "${long}0" stays > /dev/null

for case in short:70000 "$long:2500"; do
    prefix=${case%:*} keys=${case#*:}
    ends_with 0 "Split it" post 1 kv/txn "{\"success\": [{\"request_delete_range\": {$(range_of "$prefix")}}]}" ||
        die "a transaction is not refused: $(cat "$CLUSTER_DIR/said")"
    equal "$(count "$prefix")" "$keys" "keys after the refusal"
    post 1 kv/deleterange "{$(range_of "$prefix"), \"prev_kv\": true}" > "$CLUSTER_DIR/deleted"
    equal "$(jq -r '"\(.deleted) \([.prev_kvs[].key] | unique | length)"' "$CLUSTER_DIR/deleted")" "$keys $keys" "deleted keys"
    equal "$(count "$prefix")" 0 "keys after the deletion"
    equal "$(etcd 1 get "${prefix}0" --print-value-only)" stays "the key after the range"
done
clients_end
