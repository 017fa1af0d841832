#!/usr/bin/env bash
# A node gets its key files as under the systemd units, and notices a new certificate without a restart.
#
#   tests/cluster/key_copies.sh BUILD
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_NODES=1
copy_key=$(realpath "$(dirname "$0")/../../packaging/systemd/copy-key")
. "$(dirname "$0")/../harness/lib.sh"
keys_prepare "$1" udp
mkdir etc copies credentials
keys_add_secret on
cp keys/node-1/{node.pem,cluster.secret} credentials
mv keys/node-1/{node.pem,cluster.secret} etc # the node cannot read them

headline "an open node has no certificate to copy"
"$copy_key" etc/none.pem copies
[ -z "$(ls copies)" ] || die "there is a copy"

"$copy_key" etc/node.pem copies
setpriv --pdeathsig TERM "$copy_key" etc/node.pem copies --follow &
follower=$!
CONCLAVE_KEY_COPIES=$PWD/copies CREDENTIALS_DIRECTORY=$PWD/credentials start_all
days=4000
for way in cp mv 'ln -sf' 'ln -sf'; do
    headline "a new certificate by $way"
    end=$(counter 1 security.certificate_end_s) days=$((days + 10))
    conclave credentials node 1 --authority keys/authority --valid ${days}d --out $days.pem > /dev/null
    $way "$PWD/$days.pem" etc/node.pem
    eventually "the new date" counter_above 1 security.certificate_end_s "$end"
done
kill $follower
cluster_test_end
