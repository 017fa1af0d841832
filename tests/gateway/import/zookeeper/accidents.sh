#!/usr/bin/env bash
# Wrong command lines, a ZooKeeper that misbehaves or changes, and a secure cluster with several groups that is too small.
#
#   accidents.sh BUILD
# shellcheck source=tests/gateway/import/zookeeper/lib.sh disable=SC2034
CLUSTER_NODES=1 CLUSTER_GROUPS=2 CLUSTER_SEALED=1
. "$(dirname "$0")/lib.sh"

move() { imports "$2" "$SOURCE" --mirror-prefix "{a}/$1/" "${@:3}"; } # NAME STATUS [OPTION...]
has_no_keys() { prints '' conclave get "{a}/$1/" --prefix --keys-only; }

TEST_DURABILITY=disk
cluster_test_prepare "$1" udp
limit 100 1024
scripted_start --children 600 --depth 150

headline "the command line"
imports 2 && said 'SERVERS'
imports 2 "http://$SOURCE" && said 'no such scheme'
imports 2 "$SOURCE/a//b" && said 'no path of a znode'
move usage 2 --compare --delete
move usage 2 --zookeeper-prefix zk && said 'must end with a slash'
move usage 2 --zookeeper-user me && said 'needs both'
imports 7 127.0.0.1:1 --mirror-prefix '{a}/' && said 'cannot connect'
imports 8 "$SOURCE" && said '--mirror-prefix'

headline "it says how large the cluster must be, and that is enough"
move room 8
keys=$(least keys) pieces=$(least pieces)
equal "$keys" $((2 * 753 + 1)) "the keys that it needs"
has_no_keys room
limit "$keys" "$pieces"
has_room() { conclave import zookeeper "$SOURCE" --mirror-prefix '{a}/room/' --dry-run &> /dev/null; }
eventually "the new limits" has_room
move room 0 && reports '.written == 753 and .left_out == 1'
limit 20000 200000

headline "what it cannot import"
refuses() { scripted_start "${@:2}" && move refused 8 && said "$1"; } # MESSAGE OPTION...
refuses "'/app/n1' has the zxid 0x7000000000000000" --zxid $((7 << 60))
refuses 'more than 1,500 KiB' --bytes $((1500 * 1024 + 1)) --label "$(printf '%016384d' 0)"
reports '.differences.too_large.count == 2'
refuses 'malformed answer' --label a/b
refuses "'/app/\.\.', whose name" --label ..
refuses "'/app/n1': ZooKeeper answers with the error -1" --error -1
refuses 'SASL' --error -124
has_no_keys refused
scripted_start --error -127
move refused 7 --timeout 4s && said 'overloaded'

headline "unusual znodes"
scripted_start --scheme sasl --bytes $((1500 * 1024)) --cversion -14
move unusual 0 && said "The first is '/app/n1', with 'sasl'"
conclave role set all 'read,write:{a}/' > /dev/null
conclave identity set app all > /dev/null
conclave credentials new app --authority "$CLUSTER_DIR/keys/authority" --out "$CLUSTER_DIR/app.pem" > /dev/null
zookeeper_gateway_start 1 $NEW_PORT '{a}/unusual/' zookeeper/ --credentials "$CLUSTER_DIR/app.pem" --identity gateway
equal "$(new '("exists", "/app")' | grep -o 'cversion=[-0-9]*')" cversion=-12 "cversion after 2^31 changes"

headline "connections break"
scripted_start --children 200 --drop 150
move broken 0 && reports '.written == 203 and .zookeeper_retries >= 3'

headline "ZooKeeper changes during the import"
scripted_start --changes
move changing 9 && said 'ZooKeeper has changed'
reports '.differences.changed_in_zookeeper.znodes == ["/app/n2", "/app/n3", "/app/n4", "/app/n5", "/app/n6"]'

headline "the cluster changes during the import"
scripted_start --meddle "$BIN/client/conclave put {a}/meddled/zookeeper/app/n7 mine --timeout ${CLUSTER_PATIENCE}s"
move meddled 11 --overwrite && said "The znode '/app/n7' has changed in the cluster"
equal "$(conclave get '{a}/meddled/zookeeper/app/n7')" mine "the other client's key"

headline "a team imports with TLS, and a quota interrupts that"
make_certificates
scripted_start --children 50 --tls "$KEYS"
conclave role set team 'read,write:{a}/team/' > /dev/null
conclave identity set team team --quota keys=41 > /dev/null
conclave credentials new team --authority "$CLUSTER_DIR/keys/authority" --out "$KEYS/team.pem" > /dev/null
team=("${TLS[@]}" --credentials "$KEYS/team.pem")
move team 7 && said 'write zks://'
move team 7 "${TLS[@]:0:2}" && said 'certificate'
move theirs 8 "${team[@]}" && said 'read'
move team 8 "${team[@]}" && said quota
conclave identity set team team --quota none > /dev/null
move team 0 "${team[@]}" && reports '.znodes == 53 and .written == 33'
cluster_test_end
