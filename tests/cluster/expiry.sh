#!/usr/bin/env bash
# A client's credentials end while it works. The client and the node warn ahead, and then name the cause.
#
#   tests/cluster/expiry.sh BUILD udp
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_NODES=1
. "$(dirname "$0")/../harness/lib.sh"
keys_prepare "$@"
# A slow disk must not end the short leases.
sed -i '/^\[node\]/a durability = memory' keys/node-*/node.ini
start_all
conclave role set all read,write,lock
client_says() { grep -q -- "$2" "$1.out" || die "$1 does not say '$2': $(cat "$1.out")"; } # CLIENT PATTERN
for name in holder keeper renewed; do conclave identity set $name all; done
for name in holder keeper renewed; do
    conclave credentials new $name --authority keys/authority --valid 6s > /dev/null
done

as holder.pem lock a --ttl 1s -- sleep 60 > holder.out 2>&1 &
holder=$!
as keeper.pem lease keepalive "$(as keeper.pem lease grant 1s)" > keeper.out 2>&1 &
keeper=$!
as renewed.pem lock b --ttl 5s -- sh -c 'touch runs; until [ -e over ]; do sleep 0.1; done' > renewed.out 2>&1 &
renewed=$!
eventually "the lock" [ -e runs ]
conclave credentials new renewed --authority keys/authority --out new.pem > /dev/null
mv new.pem renewed.pem
wait $holder && die "the lock has outlived its credentials"
wait $keeper && die "the lease has outlived its credentials"
touch over
wait $renewed || die "the client with a new file has failed: $(cat renewed.out)"

client_says holder "The credentials of 'holder' in .*holder.pem expire at 20"
client_says holder 'was lost .* credentials .* have expired'
client_says keeper "The credentials of 'keeper' in .* have expired at 20"
[ ! -s renewed.out ] || die "a warning in spite of the new file: $(cat renewed.out)"
logs 1 'the credentials of "holder" at .* expire in less than'
lacks 'refused [0-9].*a ticket that has ended' node1.log || die "a refusal has no name"
lacks 'the credentials of "admin"' node1.log || die "a warning about credentials that last"
cluster_test_end
