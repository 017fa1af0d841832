#!/usr/bin/env bash
# An identity fills the cluster with keys that lists don't show, and is removed. The operator finds and deletes them,
# and cannot harm a running gateway with any form of the command.
#
#   tests/gateway/several/internal_keys.sh BUILD
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_NODES=1 CLUSTER_GROUPS=2
. "$(dirname "$0")/../users/lib.sh"
needs_programs redis-cli
users_prepare "$1"
sed -i 's/^\[limits\]/&\nkeys = 128/' keys/node-1/node.ini
users_start
make_user shop read,write:shop/
make_user web read,write:

hex() { printf %b "$1" | od -An -v -tx1 | tr -d ' \n'; } # TEXT WITH ESCAPES
hide() { CONCLAVE_CREDENTIALS=shop.pem "$BIN/tests/gateway/several/hide" "$ENDPOINTS" "$@"; } # GROUP
kinds() { conclave internal list --count "$1" | sed 's/ bytes=.*//' | paste -sd " "; } # PREFIX
has_kinds() { [ "$(kinds "")" = "$1" ]; } # TEXT
redis=(redis-cli --tls --cacert listener.crt --cert web.pem --key web.pem -p)

headline "the keys of gateways have their kinds"
for number in 1 2; do # a single one stores no subscribers
    secure_gateway_start $number '[mirror]\nprefix = {web}/\n[service]\nttl = 600s\n[redis]\nlisten = 127.0.0.1:0'
done
revision=$(post web kv/put '{"key": <a>}' | jq -r .header.revision)
post web kv/compaction "{\"revision\": $revision}" > /dev/null
post web lease/grant '{"ID": 7, "TTL": 600}' > /dev/null
post web kv/put '{"key": <leased>, "lease": 7}' > /dev/null
"${redis[@]}" "$(redis_port 2)" subscribe news > /dev/null 2>&1 &
BACKGROUND+=($!)
own='lease keys=1 gateway keys=2 marker keys=2 subscribers keys=3 compaction keys=1 clock keys=1'
eventually "the gateway's keys" has_kinds "$own other keys=0"
group=$(conclave internal list -w json | jq '.keys[0].group')

headline "an identity fills the table of keys"
lease=$(as shop.pem lease grant 10m --group "$group")
hide "$group" << END
$(hex 'shop/leased') $lease 0
$(hex '\0\x02\x05shop/shared') 0 0
$(hex 'shop/1\xffcompacted') 0 0
$(hex 'shop/1\xfft0123456789abcdef') 0 600000
$(hex 'shop/1\xffm\0\0') 0 600000
$(hex '\0\x02\x05shop/r12345678') 0 600000
$(hex 'shop/1\xffm\0\x01') 0 0
$(hex "shop/$(printf %0249d 0)") 0 0
END
echo "$(hex 'shop/far') 0 0" | hide $((1 - group))
printf "$(hex shop/)%04x00 0 0\n" {1..128} | hide "$group"
conclave identity remove shop
says 'space exceeded' post web kv/put '{"key": <b>}'

headline "the operator sees the keys"
says 'Internal keys with this prefix remain' conclave del shop/ --prefix
others=$(conclave internal list shop/ -w json | jq '[.keys[] | select(.kind == "other")] | length')
[ "$others" -gt 100 ] || die "only $others keys are listed"
prints "compaction keys=1 loan keys=1 bid keys=1 message keys=1 other keys=$others" kinds shop/
says "^shop/far kind=other group=$((1 - group)) " conclave internal list shop/f
says "^shop/leased kind=other group=$group .* lease=$lease" conclave internal list shop/l

headline "and deletes them"
says "^deleted=$((others - 1)) kept=5" conclave internal del shop/
if ! grep -q 'lease stay until it ends: 1\.' said || ! grep -q 'were kept: 4\..*--force' said; then die "$(cat said)"; fi
says '"revision"' post web kv/put '{"key": <b>}'
says '^deleted=0 kept=15' conclave internal del '' --all
says '^deleted=4 kept=1' conclave internal del shop/ --force
conclave identity remove shop --end-leases
prints "$own other keys=0" kinds ""
prints deleted=0 conclave del shop/ --prefix

headline "the gateways survive --force"
says '^deleted=4 kept=6' conclave internal del '' --all --force
says '"keys":\["bGVhc2Vk"\]' post web lease/timetolive '{"ID": 7, "keys": true}'
says "${GATEWAY_URL[1]}" post web cluster/member/list '{"linearizable": true}'
says 'has been compacted' post web kv/range "{\"key\": <a>, \"revision\": $((revision - 1))}"
says '^[0-9]\{10\}$' "${redis[@]}" "$(redis_port 1)" time
prints 'news\n1' "${redis[@]}" "$(redis_port 1)" pubsub numsub news

headline "decisions with a zero byte in their names can be forgotten"
conclave identity set shop shop
rm shop.pem shop.key # the removal has revoked them
make_credentials shop
for group in 0 1; do # each refuses the names of the other. Twelve of them need several pages
    printf "$(hex 'shop/{g}\0')%0400x\n" {1..12} | hide $group 2> /dev/null || true
done
prints forgotten=12 conclave forget shop/ --prefix
users_end
