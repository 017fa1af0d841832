#!/usr/bin/env bash
# A secure cluster of the released commit is upgraded under load without losing a lease. Its credentials, configurations
# and clients keep working. All files come from the released command line. One node returns to the old release before
# the feature level rises. In the end all nodes are killed, and the same clients go on.
#
#   tests/upgrade/secure.sh BUILD certificates|pre-shared
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$1" tests/cluster/canary
keys=$CLUSTER_DIR/keys

declare -A CLIENTS # the build that each identity runs
case $2 in
certificates) cluster_secure "$OLD"; CLIENTS=([old-certificate]=$OLD [old-key]=$OLD [new-certificate]=$NEW) ;;
pre-shared) cluster_secure "$OLD" --pre-shared; CLIENTS=([old-key]=$OLD [new-key]=$NEW) ;;
*) die "the variant is certificates or pre-shared, not '$2'" ;;
esac

# Later releases turn pre-shared keys off in a cluster with certificates.
sed -i 's/^pre_shared = off/pre_shared = on/' "$keys"/node-*/node.ini

admit() { # BUILD NAME: makes credentials with this build. A name that ends with -key gets a pre-shared key
    local kind=()
    [[ $2 != *-key ]] || kind=(--pre-shared)
    BIN=$1 conclave role set "$2" "read,write,lock:{$2}" > /dev/null
    BIN=$1 conclave identity set "$2" "$2" > /dev/null
    BIN=$1 conclave credentials new "$2" "${kind[@]}" --authority "$keys/authority" --out "$keys/$2.pem" > /dev/null
}
as_release() { CONCLAVE_CREDENTIALS=$keys/$2.pem BIN=$1 conclave "${@:3}"; } # BUILD NAME ARGUMENT...

has_written() { # NAME BYTES
    [ ! -s "$CLUSTER_DIR/canary-$1.log" ] || die "$1 has failed: $(cat "$CLUSTER_DIR/canary-$1.log")"
    [ "$(stat -c %s "$CLUSTER_DIR/$1.sums")" -gt "$2" ]
}
# The running clients have their tickets. A program that starts now needs a handshake with this node.
clients_work() { # NODE
    local name
    for name in "${!CLIENTS[@]}"; do
        eventually "more writes of $name" has_written "$name" "$(stat -c %s "$CLUSTER_DIR/$name.sums")"
        expect 0 as_release "${CLIENTS[$name]}" "$name" get "{$name}00" -e "$(endpoint "$1")"
    done
}
# The node then leads, so that it needs channels to both others, and gets all clients.
switch() { # NODE old|new
    say "node $1 changes to the $2 release; node $(a_leader) leads"
    replace_node "$1" "$2"
    eventually "node $1 to lead" ends_with 0 '' old_conclave member lead "$1"
    clients_work "$1"
}

holders_renew_and_stop() { # short|long TIME
    local name
    for name in "${!CLIENTS[@]}"; do
        eventually "a renewal by $name" holder_has_renewed "{$name}$1" "$2"
        holder_stop "{$name}$1"
    done
}

old_start 1 2 3
cluster_wait_leader
for name in "${!CLIENTS[@]}"; do
    admit "$OLD" "$name"
    CONCLAVE_CREDENTIALS=$keys/$name.pem canaries_add "${CLIENTS[$name]}" "$name"
    CONCLAVE_CREDENTIALS=$keys/$name.pem holder_start "${CLIENTS[$name]}" "{$name}short"
    CONCLAVE_CREDENTIALS=$keys/$name.pem holder_start "${CLIENTS[$name]}" "{$name}long" 45
done

switch 1 new
switch 2 new
switch 1 old
switch 3 new
compare_states
! level_has_risen || die "the level has risen while an old node runs: $(levels)"
switch 1 new
eventually "the new feature level" level_has_risen
say "feature levels: $(levels)"
for node in 1 2 3; do clients_work "$node"; done

# A busy machine can need longer for the restart than the short leases allow.
holders_renew_and_stop short $SECONDS

say "all nodes are killed and started again"
cluster_kill 1 2 3
cluster_start 1 2 3
cluster_wait_leader
restarted=$SECONDS
for node in 1 2 3; do clients_work "$node"; done

say "both releases make credentials from the old authority, and roles still limit them"
admit "$OLD" by-old
admit "$NEW" by-new
for build in "$OLD" "$NEW"; do
    for name in by-old by-new; do
        expect 0 as_release "$build" $name put "{$name}" x
        expect 8 as_release "$build" $name put "{old-key}" x
    done
done
canaries_stop

holders_renew_and_stop long $restarted
states_equal
cluster_test_end
