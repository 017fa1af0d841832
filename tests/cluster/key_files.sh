#!/usr/bin/env bash
# A node with two groups and its clients get their keys from pipes, from files that their group may read, and from directories.
#
#   tests/cluster/key_files.sh BUILD
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEALED=1 CLUSTER_NODES=1 CLUSTER_GROUPS=2 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_prepare "$1" udp
keys=$CLUSTER_DIR/keys/node-1 config=$CLUSTER_DIR/node1.ini admin=$CONCLAVE_CREDENTIALS

headline "a node's files that their group may read"
chmod 440 "$keys"/{cluster.secret,node.pem}
ends_with 2 "key_access = group" "$BIN/dataplane/conclaved" --config "$config" --check || die "no advice"
sed -i '/^\[security\]/a key_access = group' "$config"
expect 0 "$BIN/dataplane/conclaved" --config "$config" --check

headline "two names without a comma"
ends_with 0 '"admin ops" is one name' "$BIN/dataplane/conclaved" --check \
    --config <(sed "s/^administrators.*/& ops/; s| keys/| $CLUSTER_DIR/keys/|" "$config") || die "no warning"

headline "a node's keys from pipes"
sed -i 's|^secret = .*|secret = /dev/fd/7|; s|^credentials = .*|credentials = /dev/fd/8|' "$config"
cluster_start 1 7< <(cat "$keys/cluster.secret") 8< <(cat "$keys/node.pem")
cluster_wait_leader

headline "a client's credentials from pipes"
for name in a b c d; do expect 0 conclave put $name 1 --credentials <(cat "$admin"); done
conclave get --prefix '' --credentials /dev/stdin < <(cat "$admin") > /dev/null
expect 0 conclave lock a --credentials <(cat "$admin") -- true
conclave shell --credentials <(cat "$admin") <<< $'status\nget a' > /dev/null # status runs in a child
conclave shell --credentials <(cat "$admin") <<< "snapshot save $CLUSTER_DIR/piped" > /dev/null # needs conclave-tools
mkfifo "$CLUSTER_DIR/fifo"
cat "$admin" > "$CLUSTER_DIR/fifo" &
(cd "$CLUSTER_DIR" && expect 0 conclave get a --credentials fifo)

headline "a client's file that its group may read"
chmod 440 "$admin"
ends_with 2 CONCLAVE_KEY_ACCESS=group conclave get a || die "no advice"
CONCLAVE_KEY_ACCESS=group expect 0 conclave get a

headline "a client's key, certificate and authority in a directory"
mkdir "$CLUSTER_DIR/parts" && cd "$CLUSTER_DIR/parts" || exit
awk '/BEGIN/ { file = /KEY/ ? "tls.key" : seen++ ? "ca.crt" : "tls.crt" } file { print > file }' "$admin"
chmod 600 tls.key && chmod 644 ./*.crt
expect 0 conclave get a --credentials .
ends_with 0 admin conclave credentials show . || die "it does not show the directory"

headline "only ca.crt says whom it trusts, also if tls.crt has the whole chain"
cat ca.crt >> tls.crt
expect 0 conclave get a --credentials .
conclave cluster new --nodes 1@127.0.0.1:1 --dir other > /dev/null 2>&1
awk '/BEGIN/ { on = /CERTIFICATE/ && seen++ } on' other/admin/admin.pem > ca.crt
! conclave get a --credentials . 2> refusal && grep -q handshake refusal || die "it trusts tls.crt: $(cat refusal)"
echo > ca.crt
ends_with 2 'no authority in its ca.crt' conclave get a --credentials . || die "it takes an empty ca.crt"
cluster_test_end
