#!/usr/bin/env bash
# What operators do in the Byzantine mode: identities, revocation, backup, restore and recovery, and all that is refused.
#
#   tests/cluster/bft_operating.sh BUILD
export CLUSTER_BFT=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$1" udp
cd "$CLUSTER_DIR" || exit
refuses() { # TEXT COMMAND...
    if "${@:2}" > said 2>&1 < /dev/null; then die "it has worked: ${*:2}"; fi
    said "$1"
}
start_with() { sed "$1" node1.ini > other.ini && timeout 60 "$BIN/dataplane/conclaved" --config other.ini; } # SED-SCRIPT
has_data() { [ "$(conclave get app/a)" = 1 ] || die "the key is gone"; }

say "roles and revocation"
conclave role set app read,write,lock:app/ > /dev/null
conclave identity set app app > /dev/null
conclave credentials new app --authority keys/authority > /dev/null
expect 0 as app.pem put app/a 1
refuses "permission" as app.pem put other 1
conclave identity revoke app > /dev/null
refuses revoked as app.pem get app/a

say "credentials without the list of voters, and those of another cluster"
(umask 077 && sed '/BEGIN CONCLAVE VOTERS/,$d' keys/admin/admin.pem > plain.pem)
refuses voters.pem as plain.pem put a 1
cat keys/voters.pem >> plain.pem
expect 0 as plain.pem put a 1
conclave cluster new --protocol bft --nodes "$(sed -n 's/^nodes = //p' node1.ini)" --dir foreign > /dev/null
refuses handshake as foreign/admin/admin.pem put a 1

say "a new authority passes the list on"
cp -r keys next
for step in 1 2; do conclave cluster rotate $step --dir next > /dev/null; done
conclave credentials new later --authority next/authority > /dev/null
grep -qF -- "$(sed -n '/BEGIN/{n;p}' keys/voters.pem)" later.pem || die "its credentials lack the list"

say "what this mode does not have"
refuses "cannot change its members" conclave member remove 4
refuses "cannot change its members" conclave member rank 1 1
refuses "cannot hold" conclave upgrade hold data1
refuses "trace" conclave trace
refuses "cannot change" conclave cluster extend 5@127.0.0.1:9 --dir keys
refuses "at least 4 nodes" conclave cluster new --protocol bft --nodes 1@127.0.0.1:9 --dir small
conclave put gone 1 > /dev/null
conclave snapshot save one.backup > /dev/null
conclave del gone > /dev/null # after a checkpoint
cluster_stop 1 2 3 4
refuses "protocol = bft" start_with '/^protocol\|^key =/d'
refuses "needs all nodes" "$BIN/dataplane/conclaved" --config node1.ini --first-start
refuses "cannot change" conclave cluster recover data1 --yes --nodes 1
refuses "needs certificates" start_with '/^pre_shared/d; s/^credentials/secret/'
refuses "another node" start_with 's|node-1/voter|node-2/voter|'
refuses "cannot change" start_with 's/4@/5@/'

say "two lost disks need the operator"
rm -r data3 data4
cluster_start 1 2 3 4
eventually "status to say so" ends_with 13 'Too many nodes have lost' conclave status --check
cluster_stop 1 2 3 4
expect 0 conclave doctor data1
expect 0 conclave cluster recover data1 --yes --lock-delay 0s --keep-credentials
rm -r data2 data3 data4
cluster_start 1 2 3 4
has_data

say "a backup"
conclave put later 1 > /dev/null
eventually "all nodes to have the same log" logs_are_equal
cluster_stop 1 2 3 4
rm -r data1 data2 data3
expect 0 conclave snapshot restore one.backup --config node3.ini --lock-delay 0s --keep-credentials
cluster_start 3 4
eventually "status to name the node that was not emptied" ends_with 13 'Node 3 .* another cluster than that of node 4' \
    conclave status --check
cluster_stop 4
mv data4 before
cluster_start 1 2 4
has_data
await_health

say "a directory from before the restore stays out, and keeps its data"
cluster_stop 4
rm -r data4
mv before data4
keys_of_4() { conclave cluster inspect data4 -w json | jq -c '[.. | objects | .term?, .keys? | numbers]'; }
keys=$(keys_of_4)
[ "$keys" != '[]' ] || die "inspect shows nothing"
cluster_start 4
eventually "status to say so" ends_with 15 'Node 4 .* another cluster than that of nodes 1, 2 and 3' conclave status --check
lacks lying said || die "a correct node is accused"
has_data
cluster_stop 4
[ "$(keys_of_4)" = "$keys" ] || die "the directory has changed from $keys to $(keys_of_4)"
cluster_test_end
