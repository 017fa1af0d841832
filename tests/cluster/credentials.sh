#!/usr/bin/env bash
# Credentials that change while a client runs, and what `conclave status` says about those of the nodes.
#
#   tests/cluster/credentials.sh BUILD udp
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEALED=1 CLUSTER_GROUPS=2 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$@"
keys=$CLUSTER_DIR/keys
status_says() { eventually "exit status $1 and '$2'" ends_with "$1" "$2" conclave status "${@:3}"; } # STATUS TEXT [OPTION...]
certify_alice() {
    conclave credentials new alice --authority "$keys/authority" --out "$keys/next.pem" > /dev/null
    mv "$keys/next.pem" "$keys/alice.pem"
}
restart_with() { # NODE VALIDITY
    cluster_stop "$1"
    rm "$keys/node-$1/node.pem"
    conclave credentials node "$1" --authority "$keys/authority" --valid "$2" --out "$keys/node-$1/node.pem" > /dev/null
    cluster_start "$1"
}

headline "a holder keeps its lock if its file is replaced after a revocation"
conclave role set app lock:app/
conclave identity set alice app
certify_alice
CONCLAVE_CREDENTIALS=$keys/alice.pem start_in_net "$BIN/client/conclave" lock app/job --ttl 6s > "$CLUSTER_DIR/held.log" 2>&1
holder=$!
eventually "the lock" grep -q '^[0-9]' "$CLUSTER_DIR/held.log"
conclave identity revoke alice
certify_alice
expect 4 conclave lock app/job --wait 7s -- true

headline "without a new file, it says why it has lost the lock"
conclave identity revoke alice
! wait $holder || die "the holder has not noticed it"
grep -q revoked "$CLUSTER_DIR/held.log" || die "it says: $(cat "$CLUSTER_DIR/held.log")"

headline "warnings fail only a strict check"
status_says 0 healthy --strict
sed -i 's/^administrators = .*/&, carol/' "$CLUSTER_DIR/node3.ini"
in_bft || sed -i '/^administrators/a accept = both' "$CLUSTER_DIR/node3.ini"
restart_with 3 1h
status_says 0 'certificate of node 3 expires' --check
status_says 0 'administrators is admin,carol on node 3' --check
in_bft || status_says 0 'Node 3 has .* accept = both' --check
status_says 0 '"warnings"' --check -w json
status_says 15 'certificate of node 3 expires' --strict

headline "a node whose certificate has expired is named, and fails no client"
restart_with 3 4s
status_says 15 "$(endpoint 3) has failed: the certificate of the node.* has expired" --check
status_says 0 "$(endpoint 3) has failed"
conclave put x 1 -e "$(endpoint 3),$(cut -d, -f1,2,4- <<< "$ENDPOINTS")" > /dev/null
cluster_test_end
