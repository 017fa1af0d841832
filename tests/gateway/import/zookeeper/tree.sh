#!/usr/bin/env bash
# What an import from ZooKeeper keeps, what it refuses, and what a second one does. Without "real", a gateway with
# another prefix stands in for ZooKeeper.
#
#   tree.sh BUILD [real]
# shellcheck source=tests/gateway/import/zookeeper/lib.sh disable=SC2034
CLUSTER_NODES=1
. "$(dirname "$0")/lib.sh"

real_start() {
    make_certificates
    echo "127.0.0.1 localhost $HOSTNAME" > "$CLUSTER_DIR/hosts" # the namespace has no name server
    ZOOKEEPER_SETTINGS="maxSessionTimeout=600000
secureClientPort=4281
serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
ssl.keyStore.location=$KEYS/server.pem
ssl.trustStore.location=$KEYS/ca.crt
ssl.trustStore.type=PEM" tests/gateway/clients/zookeeper/server.sh $OLD "$CLUSTER_DIR/zookeeper" -Dfile.encoding=UTF-8 \
        "-Djdk.net.hosts.file=$CLUSTER_DIR/hosts" -Dzookeeper.extendedTypesEnabled=true \
        -Dzookeeper.DigestAuthenticationProvider.superDigest=$SUPER_DIGEST > "$CLUSTER_DIR/zookeeper.log" 2>&1 &
    eventually "ZooKeeper to start" real_answers
    old '("create_ttl", "/timed", b"", [(31, "world", "anyone")], 5, 3600000)' '("create", "/zookeeper/quota/app")' > /dev/null
}
real_answers() { old '("ping",)' &> /dev/null; }
prefixes=(--mirror-prefix new/ --zookeeper-prefix zk/)
move() { imports "$1" "$SOURCE${TOP:-}" "${prefixes[@]}" "${@:2}"; }
# The two sides have deleted children of these znodes at different times. Their pzxids are checked on their own.
bereaved=/locks
dump() { znodes dump "$@" | sed -E "\\#^($bereaved) #s/pzxid=.*//"; } # PORT [TOP]
trees_are_equal() { # [TOP]
    dump $OLD "$@" > "$CLUSTER_DIR/old"
    dump $NEW_PORT "$@" > "$CLUSTER_DIR/new"
    [ -s "$CLUSTER_DIR/old" ] || die "ZooKeeper has no znodes"
    diff "$CLUSTER_DIR"/{old,new} > "$CLUSTER_DIR/said" || die "the trees differ: $(cut -c-400 "$CLUSTER_DIR/said" | head)"
}
pzxid() { "$1" "('exists', '$2')" | sed 's/.*pzxid=//; s/)//'; } # old|new PATH

if [ $# = 2 ]; then
    needs_programs java nft
    [ -f "$CACHE/zookeeper/pom.xml" ] || skip "ZooKeeper is not installed; ./scripts/test --step clients tries to install it"
fi
cluster_begin "$1"
zookeeper_gateway_start 1 $NEW_PORT new/ zk/
if [ $# = 2 ]; then real_start; else zookeeper_gateway_start 2 $OLD old/ zookeeper/; fi

zookeeper_gateway_start 3 2183 other/ zk/
znodes ask 2183 '("create", "/mine")' > /dev/null

if [ $# = 1 ]; then
    headline "an empty ZooKeeper deletes nothing"
    imports 8 "$SOURCE" --mirror-prefix other/ --zookeeper-prefix zk/ --overwrite --delete && said 'would remove all'
fi
read -r -a holder < <(znodes fill $OLD $(($# == 2 ? 700 : 10)))

headline "znodes that cannot be read"
TOP=/closed move 8 && said "'/closed' does not let you read it"
TOP=/hidden move 8 && said "'/hidden' has 'reader:x' in place of a digest"
ZOOKEEPER_USER=super ZOOKEEPER_PASSWORD=wrong move 8
TOP=/app/nothing move 8 && said "no znode '/app/nothing'"
imports 2 127.0.0.1:$NEW_PORT "${prefixes[@]}" && said 'gateways of this cluster'
printf 'test\r\n' > "$CLUSTER_DIR/password"
move 0 --dry-run --zookeeper-user super --zookeeper-password-file "$CLUSTER_DIR/password"
reports '.result == "ready" and .written == 0 and .left_out == 3 and .differences.missing.count == .znodes'
prints '' conclave get new/ --prefix --keys-only
export ZOOKEEPER_USER=super ZOOKEEPER_PASSWORD=test

headline "a subtree keeps its place"
TOP=/deep/deep/deep move 0
reports '.znodes == 80 and .written == 80'
trees_are_equal /deep
equal "$(new '("children", "/")')" "['zookeeper', 'deep']" "the children of the root"

headline "the whole tree"
if [ $# = 2 ]; then
    imports 7 zks://127.0.0.1:4281 "${TLS[@]:0:2}" && said 'certificate'
    imports 0 zks://127.0.0.1:1,127.0.0.1:4281 "${TLS[@]}" "${prefixes[@]}" && said 'has quotas'
else
    move 0
fi
said 'Ephemeral znodes are left out: 3'
reports '.result == "imported" and .written == .znodes - 80 and .overwritten == 0'
equal "$(pzxid new /locks)" "$(pzxid old /locks)" "the pzxid of /locks"
equal "$(conclave get new/zk/app)" "value 2" "the key of /app"
znodes end_session $OLD "${holder[@]}"
trees_are_equal
move 0 && reports '.written == 0 and .left_out == 0'
move 0 --compare && reports '.result == "equal"'

headline "a gateway that starts later sees the same"
before=$(pzxid new /locks)
gateway_kill 1
zookeeper_gateway_start 1 $NEW_PORT new/ zk/
trees_are_equal
equal "$(pzxid new /locks)" "$before" "the pzxid of /locks after a load"

headline "ZooKeeper has changed since"
long=/app/$(printf 'p%.0s' $(seq 16000))
old '("set", "/app/empty", b"full")' '("create", "/app/empty/born")' '("delete", "/queue/item-0000000002")' \
    '("set_acl", "/app/guarded", [(31, "world", "anyone")])' '("create", "/box/passing")' '("delete", "/box/passing")' \
    "('delete', '$long/child')" "('delete', '$long')" > /dev/null
move 9 --compare
reports '.differences | .missing.znodes == ["/app/empty/born"] and .only_in_cluster.count == 3 and
    (.different.znodes | sort) == ["/app/empty", "/app/guarded"] and (.other_counts.znodes | sort) == ["/app", "/box", "/queue"]'
move 11 && reports '.result == "refused" and .written == 0'
heard=$(znodes events $NEW_PORT "$BIN/client/conclave" import zookeeper "$SOURCE" "${prefixes[@]}" --overwrite 2> "$CLUSTER_DIR/said")
equal "$heard" "changed /app/empty, created /app/empty/born" "the events"
said 'overwritten=2 deleted=0' && said '^only_in_cluster znodes=3'
move 0 --overwrite --delete && reports '.deleted == 3 and .written == 2'
bereaved+='|/app|/queue'
[ "$(pzxid new /queue)" -gt "$(pzxid old /queue)" ] || die "the pzxid of /queue is not that of the deletion"
trees_are_equal
equal "$(conclave internal list new/zk/app/guarded/ --count -w json | jq .count)" 1 "the keys of a shorter ACL"
equal "$(conclave internal list new/zk/app/ppp --count -w json | jq .count)" 0 "the keys of deleted znodes"

headline "the cluster has changed since"
conclave put new/zk/box/item '' > /dev/null
conclave put new/zk/stray mine > /dev/null
conclave put new/zk/native mine > /dev/null
old '("create", "/stray", b"theirs")' > /dev/null
new '("create", "/locks/mine")' > /dev/null
move 11 && reports '(.differences.different.znodes | sort) == ["/box/item", "/stray"]'
move 0 --overwrite
equal "$(new '("create", "/locks/s-", b"", [(31, "world", "anyone")], 2)')" /locks/s-0000000005 "a number that stays in use"
move 0 --delete && reports '.deleted == 2 and .overwritten == 0'
equal "$(conclave get new/zk/native)" mine "a key that is no znode"
trees_are_equal

headline "a deleted znode comes back only if it is asked for"
new '("delete", "/stray")' > /dev/null
move 11 && said 'To bring them back' && reports '.differences.missing.znodes == ["/stray"]'
TOP=/stray move 11
move 0 --overwrite --delete

headline "sequence numbers go on, and clients can work"
znodes sequences $OLD > "$CLUSTER_DIR/old"
znodes sequences $NEW_PORT > "$CLUSTER_DIR/new"
grep -qx /locks/s-0000000004 "$CLUSTER_DIR/new" || die "the ephemeral children have not counted"
cmp "$CLUSTER_DIR"/{old,new} || die "the sequence numbers differ"
znodes use $NEW_PORT

if [ $# = 2 ]; then
    headline "packets get lost"
    nft 'add table ip loss; add chain ip loss in { type filter hook input priority 0; };
        add rule ip loss in meta l4proto udp numgen inc mod 20 0 drop'
    imports 0 "$SOURCE" --mirror-prefix lossy/ && reports '.written == .znodes and .commits_repeated > 0'
    imports 0 127.0.0.1:2183 --mirror-prefix lossy/ --overwrite --delete && reports '.deleted > 1500'
    nft flush ruleset
    equal "$(conclave internal list lossy/ | grep -ao 'kind=[a-z]*' | sort | xargs)" \
        "kind=import kind=znode kind=znode kind=znode" "the records that are left"
fi
cluster_test_end
