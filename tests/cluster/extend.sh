#!/usr/bin/env bash
# `conclave cluster extend` makes the files of a further node. With other keys, the messages name the secret.
#
#   tests/cluster/extend.sh BUILD udp [--pre-shared]
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_NODES=2 CLUSTER_GROUPS=2
. "$(dirname "$0")/../harness/lib.sh"
keys_prepare "$@"
start_all
first=$(endpoint 1)
node=3@127.0.0.1:$((${first##*:} + 4))
answers() { ends_with "$@" || die "${*:3} does not say '$2': $(cat said)"; } # STATUS PATTERN COMMAND...
start_new() {
    sed -n '/^\[topology\]/,$p' keys/node-1/node.ini >> keys/node-3/node.ini
    cluster_start 3
}

headline "a node with new keys"
answers 0 "use 'conclave cluster extend'" conclave cluster new --id 0xc0c1 --groups 2 --dir other "${@:3}" \
    --nodes "$(sed -n 's/^nodes = //p' keys/node-1/node.ini),$node"
mv other/node-3 keys
set_key 3 data_dir "$CLUSTER_DIR/data3"
start_new
answers 0 'waits for the node to start. If you have started it, .* have a wrong secret' conclave member add "$node" --no-wait
logs 3 'If they run already, this node may have a wrong secret'
cluster_stop 3

headline "mistakes leave nothing behind"
answers 2 'node-3 exists' conclave cluster extend "$node" --dir keys
rm -r keys/node-3
answers 2 'has no node-ID/node.ini' conclave cluster extend "$node"
answers 2 'ID@HOST:PORT' conclave cluster extend 3 --dir keys
answers 2 'No node would start' conclave cluster extend "3@$first" --dir keys
mv keys/authority away
answers 1 'authority/\(cluster.secret\|authority.pem\)' conclave cluster extend "$node" --dir keys
mv away keys/authority

headline "the right files"
set_key 2 administrators 'admin, second'
answers 0 "Node 2 has .*administrators.*second" conclave cluster extend "$node" --dir keys --nodes "$(sed -n 's/^nodes = //p' keys/node-1/node.ini)"
lacks -q 'Node 2 has.*\(nodes\|uri_prefix\)' said || die "too many warnings: $(cat said)"
start_new
expect 0 conclave member add "$node" --wait 1m
cluster_test_end
