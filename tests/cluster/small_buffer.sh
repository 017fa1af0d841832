#!/usr/bin/env bash
# A node says when the kernel grants a smaller socket buffer than [port] buffer, and only then.
#
#   tests/cluster/small_buffer.sh BUILD
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_NODES=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
[ "$(sysctl -n net.core.rmem_max 2> /dev/null || echo 0)" -lt $((1 << 29)) ] || skip "net.core.rmem_max is very large"
cluster_test_prepare "$1" udp
unprivileged=()
[ "$(id -u)" != 0 ] || unprivileged=(setpriv --bounding-set -net_admin)

complains_about() { # SIZE
    local log=$CLUSTER_DIR/node-$1.log
    { cat "$CLUSTER_DIR/node1.ini" && printf '[port]\nbuffer = %s\n' "$1"; } > "$CLUSTER_DIR/sized.ini"
    start_in_net "${unprivileged[@]}" "$BIN/dataplane/conclaved" --config "$CLUSTER_DIR/sized.ini" > "$log" 2>&1
    CLUSTER_PID[1]=$!
    eventually "the node to start" grep -q topology "$log"
    cluster_stop 1
    grep "buffer has .* sysctl -w net.core.rmem_max=" "$log"
}
complains_about 1GiB || die "the node does not mention its smaller buffer"
! complains_about 64KiB || die "the node has the buffer that it asked for"
say "passed"
