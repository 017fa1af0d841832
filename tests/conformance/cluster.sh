#!/usr/bin/env bash
# Runs one cluster of the conformance test. cluster.py starts it.
#
#   cluster.sh BUILD open|groups|secure|bft
#
# Each line of standard input names a function and its arguments. Its $answer is one line of standard output. At the
# end of the input, all nodes end.
[ "$2" != bft ] || export CLUSTER_BFT=1
[ "$2" != groups ] || export CLUSTER_GROUPS=2
. "$(dirname "$0")/../cluster/lib_keys.sh"
exec 3>&1 >&2
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEGMENT=8MiB CLUSTER_LOG=8MiB
[[ $2 = secure || $2 = bft ]] || export TEST_DURABILITY=memory # only the nodes of these two are killed

if [ "$2" = secure ]; then keys_prepare "$1" udp; else cluster_test_prepare "$1" udp; fi
for node in $(seq "$CLUSTER_NODES"); do # small tables start sooner
    printf '\n[limits]\nleases = 16384\nlocks = 16384\nclaims = 16384\nkeys = 16384\n' >> "$(cluster_config_file "$node")"
done
start_all
has_all_features() { [ "$(status_fields level | sort -n | head -n 1)" -ge 12 ]; }
eventually "the feature level" has_all_features

describe() {
    answer=$(jq -cn --arg endpoints "$ENDPOINTS" --arg credentials "${CONCLAVE_CREDENTIALS:-}" --arg folder "$CLUSTER_DIR" \
        --argjson isolated "$ISOLATED" '$ARGS.named')
}

kill_leader() { answer=$(a_leader 0) && cluster_kill "$answer"; }
revive() { cluster_start "$1" && wait_caught_up "$1"; } # NODE

is_paused() { ! grep -h '^State:' "/proc/$1"/task/*/status | grep -v 'T (stopped)' > /dev/null; } # PROCESS
pause_all() {
    local process
    cluster_signal STOP "${!CLUSTER_PID[@]}"
    for process in "${CLUSTER_PID[@]}"; do eventually "a node to stand still" is_paused "$process"; done
}
resume_all() { cluster_signal CONT "${!CLUSTER_PID[@]}"; }

# Drops all datagrams from and to the sockets that a process has now.
cut_off() { # PROCESS
    local ports
    ports=$(ss -Huanp | awk -v owner="pid=$1," 'index($0, owner) { sub(/.*:/, "", $4); print $4 }' | paste -sd,)
    nft "add table inet cut$1; add chain inet cut$1 input { type filter hook input priority 0; };
        add rule inet cut$1 input udp sport { $ports } drop; add rule inet cut$1 input udp dport { $ports } drop"
}
reconnect() { nft delete table inet "cut$1"; } # PROCESS

while read -r -a order; do
    answer=''
    "${order[@]}" < /dev/null 3>&-
    echo "$answer" >&3
done
cluster_test_end
