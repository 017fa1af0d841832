#!/usr/bin/env bash
# A cluster that has only a secret. `member remove` warns, and a rotation shuts out the old secret.
#
#   tests/cluster/secret.sh BUILD udp
. "$(dirname "$0")/../harness/lib.sh"
keys_prepare "$1" "$2" --pre-shared
start_all
canary_start
give_secrets() { cat "${@:1:$#-1}" > "keys/node-${*: -1}/cluster.secret"; } # FILE... NODE

headline "with only a secret, a removal warns"
first=$(endpoint 1)
expect 0 conclave member add "9@127.0.0.1:$((${first##*:} + 8))" --learner --no-wait
conclave member remove 9 --wait 90s > removed.out 2> removed.log
grep -q 'still a key to the cluster.*docs/operating/rotating.md' removed.log || die "it says: $(cat removed.log)"

headline "a new secret shuts out the keys of the old one"
cp keys/authority/cluster.secret old.secret
cp "$CONCLAVE_CREDENTIALS" old.pem
conclave credentials secret new.secret > /dev/null
on_each give_secrets old.secret new.secret
on_each give_secrets new.secret old.secret
shell_start old.pem
cp new.secret keys/authority/cluster.secret
conclave credentials new admin --pre-shared --authority keys/authority --out new.pem > /dev/null
cp new.pem canary.pem
export CONCLAVE_CREDENTIALS=$PWD/new.pem
on_each give_secrets new.secret
is_refused old.pem 'secret was replaced'
! shell_writes || die "a ticket from the old secret still works"

canary_stop
states_equal
cluster_test_end
