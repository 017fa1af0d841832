#!/usr/bin/env bash
# All commands that `conclave dev --protocol bft` prints work, also those for its gateway.
#
#   tests/cluster/bft_dev.sh BUILD
export CLUSTER_BFT=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
needs_programs etcdctl redis-cli
cluster_test_prepare "$1" udp
first=$(endpoint 1)
port=${first##*:}
"$BIN/client/conclave" dev --protocol bft --data "$CLUSTER_DIR/dev" --base-port "$port" --status-port 0 \
    --etcd-port "$port" --redis-port $((port + 1)) > "$CLUSTER_DIR/dev.log" 2>&1 &
LEDGER=$!
eventually "the commands" grep -q 'redis-cli' "$CLUSTER_DIR/dev.log"
PATH=$BIN/client:$PATH ETCDCTL_API=3 expect 0 bash -ec "$(grep -E '^  (export|conclave|etcdctl|redis-cli) ' "$CLUSTER_DIR/dev.log")"
[ "$(grep -c '^OK' "$CLUSTER_DIR/said")" = 2 ] || die "the gateway has refused: $(cat "$CLUSTER_DIR/said")"
eval "$(grep '^  export ' "$CLUSTER_DIR/dev.log")"
eventually "the gateway in the status" ends_with 0 '"state": *"running"' conclave status -w json
kill "$LEDGER"
wait "$LEDGER"
