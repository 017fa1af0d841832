#!/usr/bin/env bash
# Runs one cluster of the conformance test. cluster.py starts it.
#
#   cluster.sh BUILD open|groups|secure|bft
#
# Each line of standard input names a function and its arguments. Its $answer is one line of standard output. At the
# end of the input, all nodes end.
[ "$2" != bft ] || export CLUSTER_BFT=1
[ "$2" != groups ] || export CLUSTER_GROUPS=2
. "$(dirname "$0")/../harness/lib.sh"
exec 3>&1 >&2
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEGMENT=8MiB CLUSTER_LOG=8MiB
[[ $2 = secure || $2 = bft ]] || export TEST_DURABILITY=memory # only the nodes of these two are killed

if [ "$2" = secure ]; then keys_prepare "$1" udp; else cluster_test_prepare "$1" udp; fi
for node in $(seq "$CLUSTER_NODES"); do # small tables start sooner
    sed -i '/^history = /d' "$(cluster_config_file "$node")" # a case wraps the default history
    printf '\n[limits]\nleases = 16384\nlocks = 16384\nclaims = 16384\nkeys = 16384\n' >> "$(cluster_config_file "$node")"
done
start_all
await_level 12

describe() {
    answer=$(jq -cn --arg endpoints "$ENDPOINTS" --arg credentials "${CONCLAVE_CREDENTIALS:-}" --arg folder "$CLUSTER_DIR" \
        --argjson isolated "$ISOLATED" '$ARGS.named')
}

kill_leader() { answer=$(a_leader 0) && cluster_kill "$answer"; }
revive() { cluster_start "$1" && wait_caught_up "$1"; } # NODE

processes() { answer=${CLUSTER_PID[*]}; }

while read -r -a order; do
    answer=''
    "${order[@]}" < /dev/null 3>&-
    echo "$answer" >&3
done
cluster_test_end
