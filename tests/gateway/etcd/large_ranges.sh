#!/usr/bin/env bash
# Ranges with more keys than one commit can cover.
# shellcheck source=tests/gateway/etcd/lib.sh
. "$(dirname "$0")/lib.sh"

fill() { # PREFIX TRANSACTIONS: 100 keys in each
    local number
    for number in $(seq "$2"); do
        seq -f "$1$number/%g" 100 | jq -cRn '{success: [inputs | {request_put: {key: @base64}}]}' | post 1 kv/txn @-
    done > /dev/null
}
count() { post 1 kv/range "{$(range_of "$1"), \"count_only\": true}" | jq -r 'select(.header) | .count // 0'; }
range_of() { echo "\"key\": \"$(encoded "$1/")\", \"range_end\": \"$(encoded "${1}0")\""; }

cluster_test_begin "$1" udp
open_gateway_start 1
long=$(printf 'long%.0s' {1..70})
seq -f 'put short/%g x' 70000 | conclave shell --fail-at-end > /dev/null
fill "$long/" 25
etcd 1 put short0 stays > /dev/null
etcd 1 put "${long}0" stays > /dev/null

headline "each page of a range has the number of keys that are left at its revision"
revision=$(revision_of 1)
page() { post 1 kv/range "{\"key\": \"$1\", \"range_end\": \"$(encoded short0)\", \"limit\": 3, \"revision\": $2}"; } # FROM REVISION
from=$(encoded short/)
for left in 70000 69997 69994; do
    equal "$(page "$from" "$revision" | jq -r .count)" $left "the count"
    from=$( (page "$from" "$revision" | jq -j '.kvs[2].key | @base64d' && printf '\0') | base64)
    etcd 1 put short/9z new > /dev/null
done
equal "$(page "$from" 0 | jq -r .count)" 69992 "the count at the newest revision"
etcd 1 del short/9z > /dev/null

headline "a transaction cannot read them without end"
read_often() { jq -cn "{success: [range($1) | {request_range: {$(range_of short), count_only: true}}]}" | post 1 kv/txn @-; }
equal "$(read_often 20 | jq '.responses | length')" 20 "responses"
ends_with 0 "keys together" read_often 40 || die "it is not refused"

headline "a deletion takes several revisions, and is refused in a transaction"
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

headline "a transaction can have 8,192 steps"
write_many() { # TRANSACTIONS of 32 comparisons and 32 puts
    jq -cn "{success: [range($1) as \$t | [range(32) | \"many/\(\$t)/\(.)\" | {key: @base64}] |
        {request_txn: {compare: ., success: map({request_put: .})}}]}" | post 2 kv/txn @-
}
printf '[etcd]\ntxn_operations = 200\n' > "$CLUSTER_DIR/long.ini"
open_gateway_start 2 --config "$CLUSTER_DIR/long.ini"
ends_with 0 "Split it" write_many 129 || die "it is not refused: $(cat "$CLUSTER_DIR/said")"
equal "$(write_many 128 | jq .succeeded) $(count many)" "true 4096" "the transaction"
cluster_test_end
