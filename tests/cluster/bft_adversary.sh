#!/usr/bin/env bash
# The examples run unchanged beside a node that lies to clients and nodes. It is caught and named.
#
#   tests/cluster/bft_adversary.sh BUILD
export CLUSTER_BFT=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_prepare "$1" udp
port=$(endpoint 1)
printf '\n[status]\nlisten = %s\n' "$port" >> "$CLUSTER_DIR/node1.ini"
cluster_start 1 3 4
start_adversary 2 replies,equivocate,forge,report,commit,macs,chunks
conclave put started 1 > /dev/null

eventually "status to name the adversary" ends_with 15 'Node 2 was caught lying by nodes' conclave status --check
eventually "the list of members to name it" ends_with 0 '^2 .* state=accused' conclave member list
metrics_name_it() { curl -sf "http://$port/metrics" | grep 'kind="lies"' | grep -q '"2"'; }
eventually "the metrics to name it" metrics_name_it
equal "$(conclave counters --explain | awk '/^(bft|order)[.]/ { print $2 }' | sort)" \
    "$(curl -sf "http://$port/metrics" | awk '/^# TYPE conclave_(bft|order)_/ { print $3 }' | sort)" "the described counters"
logs 1 'has caught node 2 lying'

for page in docs/guides/recipes.md docs/reference/recipes.md; do
    say "$page"
    OWN_NETWORK=1 TRANSCRIPT_ENDPOINTS=$ENDPOINTS TRANSCRIPT_CREDENTIALS=$CONCLAVE_CREDENTIALS PATH=$BIN/examples:$PWD/examples:$PATH \
        tests/cli/run.py "$BIN/client/conclave" $page
done

say "a proof"
# shellcheck disable=SC2016 # the inner shell has the token
held=$(conclave lock disk -- sh -c 'echo "$CONCLAVE_TOKEN" "$("$0" proof get disk "$CONCLAVE_TOKEN")"' "$BIN/client/conclave")
read -r token proof <<< "$held"
verify() { conclave proof verify --voters "$CLUSTER_DIR/keys/voters.pem" "$@"; }
expect 0 verify --name disk --holder '(administrator)' --above $((token - 1)) -- "$proof"
said "^disk $token exclusive (administrator) "
expect 5 verify --name disk --above "$token" -- "$proof"
expect 8 verify --name disk --kind leader -- "$proof"
expect 8 verify --name disl -- "${proof/6469736b/6469736c}"
expect 5 conclave proof get disk "$token"

say "released programs have no lies"
nm "$BIN/dataplane/conclaved" "$BIN/client/conclave" "$BIN/client/conclave-tools" > "$CLUSTER_DIR/symbols"
nm "$BIN/tests/adversary/lying_conclaved" | grep -E ' (adversary_of|lie_names)$' > /dev/null || die "the adversary's symbols have other names"
lacks -E ' (adversary_of|lie_names)$' "$CLUSTER_DIR/symbols" || die "they have"
cluster_test_end
