#!/usr/bin/env bash
# The files of a removed node are of no use, and clients notice nothing of the removal. With `grace`, the test also waits
# until the tickets from before the removal have ended.
#
#   tests/cluster/expel.sh BUILD udp|dpdk [grace]
. "$(dirname "$0")/../harness/lib.sh"
keys_prepare "$1" "$2"
keys_add_secret off # as in the files of release 0.8.0
start_all
canary_start
REMOVED='it has been removed from the cluster'
EXPELLED='it has the certificate of a node that was removed'

# The copy is from before the removal, so only the other nodes can tell it.
copy_is_refused() { # NODE OTHER-NODE...
    local other expelled=0
    rm -r "data$1" && mv "copy$1" "data$1"
    : > "node$1.log"
    cluster_start "$1"
    logs "$1" "$REMOVED"
    any_logs "refused the handshake of node $1 .*$EXPELLED"
    for other in "${@:2}"; do expelled=$((expelled + $(counter "$other" security.expelled))); done
    [ $expelled -gt 0 ] || die "no node has counted it"
    conclave put "after-$1" "secret-of-$1" > /dev/null
    canary_works
    cluster_stop "$1"
    eventually "node $2 to store the value" grep -rq "secret-of-$1" "data$2"
    lacks -rq "secret-of-$1" "data$1" || die "node $1 has got new data"
    is_refused "keys/node-$1/node.pem" 'does not accept this certificate'
}

headline "a node is replaced while it is down"
make_node 4
cluster_stop 3
cp -a data3 copy3
cluster_start 4
expect 0 conclave member replace 3 --with "4@$(endpoint 4)" --wait 90s
lacks -q secret said || die "it warns without a reason: $(cat said)"
forget_endpoint 3
copy_is_refused 3 1 2 4

headline "its secret makes no credentials"
conclave credentials new admin --pre-shared --authority keys/node-3 --out made.pem > /dev/null
is_refused made.pem 'such keys are turned off'
any_logs 'refused the handshake of "admin" .*pre_shared is off'

headline "a certificate that is also for clients is refused too"
openssl req -config /dev/null -x509 -newkey ed25519 -nodes -subj /CN=node -keyout dual.pem -out dual.crt \
    -CA keys/authority/authority.pem -addext subjectAltName=URI:conclave://0xc0c1/node/3 2> said || die "openssl: $(cat said)"
certificate keys | cat dual.crt - >> dual.pem
is_refused dual.pem 'does not accept this certificate'
any_logs "refused the handshake of .conclave://0xc0c1/node/3.*$EXPELLED"

headline "its certificate does not work with an empty disk either"
rm -r data3
: > node3.log
cluster_start 3
logs 3 "$REMOVED"
cluster_stop 3

headline "the leader is removed while it runs"
if [ "$2" = udp ]; then
    make_node 5
    expect 0 conclave member add "5@$(endpoint 5)" --no-wait
    cluster_start 5
    expect 0 conclave member add "5@$(endpoint 5)" --wait 90s
fi
cluster_stop 1
cp -a data1 copy1
cluster_start 1
wait_caught_up 1
conclave member lead 1 > /dev/null
shell_start "$CONCLAVE_CREDENTIALS"
rm shell.pem # so it must keep its ticket
expect 0 conclave member remove 1 --wait 90s
removed=$SECONDS
forget_endpoint 1
logs 1 "$REMOVED"
shell_writes || die "a ticket has ended at once: $(cat shell.log)"
cluster_stop 1
copy_is_refused 1 2 4

if [ "${3:-}" = grace ]; then
    headline "a ticket that the removed node could read ends after 60 s"
    sleep $((removed + 63 - SECONDS))
    ! shell_writes || die "the old ticket still works"
fi
canary_stop
states_equal
cluster_test_end
