#!/usr/bin/env bash
# What an import keeps, what it refuses, and what a second one does. Without a version of etcd, a gateway with another
# prefix stands in for it.
#
#   keys.sh BUILD [VERSION]
# shellcheck source=tests/gateway/import/lib.sh disable=SC2034
CLUSTER_NODES=1
. "$(dirname "$0")/lib.sh"

[ $# = 1 ] || use_etcd "$2"
cluster_begin "$1"
open_gateway_start 1 --prefix new/
if [ $# = 1 ]; then
    open_gateway_start 2 --prefix old/
    SOURCE=$(gateway_address 2)
else
    etcd_start 4379
fi
move() { imports "$1" "$SOURCE" --mirror-prefix new/ "${@:2}"; }
revisions() { new get '' --prefix -w json | sed 's/.*"kvs"//'; }

headline "values, leases, and the order of creations and changes"
lease=$(grant 3000) idle=$(grant 4000) long=$(printf 'long%0300d' 0)
{
    old put z/first 1
    old put --lease "$lease" m/locked ''
    old txn <<< $'\nput t/b 1\nput t/a 2\nput z/first 2\n\n'
    old put "$long" "$(printf '%02000d' 0)"
    old put $'a/\xff\n\e[31m' $'\x01\xfe'
    fill many/ 100 20
    fill large/ 1 200000
    old put t/a 3
    old put t/a 4
} > /dev/null
move 0 --dry-run
reports '.result == "ready" and .differences.missing.count == 107 and .written == 0'
equal "$(new get '' --prefix)$(new lease list)" "found 0 leases" "the cluster after --dry-run"
move 0
reports '.result == "imported" and .keys == 107 and .written == 107 and .leases == 2'
said '{"progress":"writing","done":109,"total":109}'
sides_are_equal
ends_with 0 'TTL(3000s).*m/locked' new lease timetolive "$lease" --keys || die "the lease is not the same"
ends_with 0 'TTL(4000)' new lease keep-alive --once "$idle" || die "the lease without keys is missing"
if [ $# = 2 ]; then
    known=$(jq .etcd_revision "$CLUSTER_DIR/report")
    ends_with 1 compacted new get t/a --rev "$((known + 1))" || die "a revision of etcd shows an empty cluster"
fi

headline "a second import changes nothing"
before=$(revisions)
move 0
reports '.written == 0'
move 0 --compare

headline "nothing is overwritten or deleted unless it is asked for"
{ old put t/b 5; old del m/locked; old put late 1; } > /dev/null
move 11
reports '.differences | .different.keys == ["t/b"] and .only_in_cluster.keys == ["m/locked"] and .missing.keys == ["late"]'
equal "$(revisions)" "$before" "the keys after a refusal"
move 9 --compare
move 0 --overwrite
reports '.written == 2 and .overwritten == 1 and .differences.only_in_cluster.count == 1'
move 0 --delete
reports '.written == 0 and .deleted == 1'
sides_are_equal

headline "a deleted key comes back only if it is asked for, and then gets its place again"
old put newest 1 > /dev/null
move 0
new del newest > /dev/null
move 11 && said 'add --overwrite'
move 11 --prefix newest
move 2 --prefix '' --overwrite --delete
prints '' new get newest
new del "$long" > /dev/null
move 0 --overwrite
sides_are_equal
expect 0 conclave import etcd "$SOURCE" --mirror-prefix part/ --prefix t/
said '^imported keys=2 bytes=8 leases=0 '
equal "$(conclave get part/ --prefix --keys-only | xargs)" "part/t/a part/t/b" "the keys with a prefix"

headline "a wrong source does not empty the cluster"
new put only/here 1 > /dev/null
move 8 --prefix only/ --delete
said 'no keys to import'
equal "$(new get only/here --print-value-only)" 1 "the key that etcd lacks"
imports 2 "$TARGET" --mirror-prefix new/ --prefix only/ --compare
said 'a gateway of this cluster'

if [ $# = 1 ]; then
    headline "a key whose lease is unknown is named"
    conclave put old/orphan 1 --lease "$(conclave lease grant 1h)" > /dev/null
    move 0 --prefix orphan
    reports '.left_out == 1'
    said "'orphan' is left out"
fi

headline "in a shell, it uses the shell's cluster"
CONCLAVE_ENDPOINTS=127.0.0.1:1 conclave shell --endpoints "$ENDPOINTS" --fail-at-end \
    <<< "import etcd $SOURCE --mirror-prefix part/ --prefix t/ --compare" > /dev/null || die "it uses another cluster"
cluster_test_end
