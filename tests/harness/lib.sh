# The library of the shell tests; sourced by each of them. It builds on scripts/cluster.sh, whose CLUSTER_ variables a test
# sets before. It changes to the root of the checkout.
# shellcheck shell=bash
#
# The tests run side by side, also on a busy machine. So a test waits for a condition (`eventually`), not for a time.
# It sleeps only to show that something does not happen. Any election can take place at any time.
#
# A function that reads something never makes up a value. If there is nothing to read, the test fails. self_test.sh shows that.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/isolate.sh"
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

CLUSTER_PATIENCE=90 # seconds; only a test that fails waits so long
CLUSTER_IDLE=${CLUSTER_IDLE:-sleep}
CLUSTER_HUGEPAGES=${CLUSTER_HUGEPAGES:-0}
export no_proxy='*' PYTHONPATH=$PWD/tests PYTHONDONTWRITEBYTECODE=1
. scripts/lib.sh
. tests/harness/checks.sh

# Without a namespace, takes 64 ports that no other test of this user has.
claim_ports() {
    local directory=${TMPDIR:-/tmp}/conclave-test-ports-$UID slot lock
    mkdir -p "$directory"
    for slot in $(seq 100); do
        exec {lock}> "$directory/$slot"
        # shellcheck disable=SC2034 # read by cluster_init
        if flock -n "$lock"; then CLUSTER_KEY=$((slot * 64)) && return; fi
        exec {lock}>&-
    done
    die "other tests have all ports"
}
[ $ISOLATED = 1 ] || claim_ports
# With CLUSTER_BFT=1, a test runs in the Byzantine mode, whatever number of nodes and groups it asks for.
in_bft() { [ -n "${CLUSTER_BFT:-}" ]; }
if in_bft; then CLUSTER_NODES=4 CLUSTER_GROUPS=1; fi
. scripts/cluster.sh
mapfile -t ALL_NODES < <(seq "$CLUSTER_NODES")

. tests/harness/nodes.sh
. tests/harness/status.sh
. tests/harness/clients.sh
. tests/harness/credentials.sh
. tests/harness/gateways.sh
. tests/harness/faults.sh
. tests/harness/releases.sh
