#!/usr/bin/env bash
# A secure node that root starts warns about that, or becomes the user of its configuration.
#
#   tests/cluster/user.sh BUILD udp|dpdk [DRIVER]
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEALED=1 CLUSTER_NODES=1 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
build=$(cd "$1" && pwd)
setpriv --reuid nobody test -x "$build/dataplane/conclaved" 2> /dev/null || skip "needs root, and a build that other users can read"
cluster_test_prepare "$@"
config=$CLUSTER_DIR/node1.ini log=$CLUSTER_DIR/node1.log
stop() {
    cluster_signal TERM 1
    wait "${CLUSTER_PID[1]}" || die "the node has not stopped cleanly"
    unset 'CLUSTER_PID[1]'
}

headline "as root"
cluster_start 1
conclave put a 1 > /dev/null
eventually "the warning" grep -q "runs as root" "$log"
stop

headline "a user that does not exist, or cannot read the keys"
sed -i '/^\[security\]/a user = no-such-user' "$config"
ends_with 1 "there is no user" "$BIN/dataplane/conclaved" --config "$config" || die "no refusal"
sed -i 's/^user = .*/user = nobody/' "$config"
ends_with 2 "Permission denied" "$BIN/dataplane/conclaved" --config "$config" --check || die "root's keys were read"

headline "as nobody, with the secret from a pipe of root"
chown -R nobody "$CLUSTER_DIR"
sed -i 's|^secret = .*|secret = /dev/fd/7|' "$config"
: > "$log"
XDG_RUNTIME_DIR=$CLUSTER_DIR cluster_start 1 7< <(cat "$CLUSTER_DIR/keys/node-1/cluster.secret")
[ "$(conclave get a)" = 1 ] || die "the key is lost"
conclave put b 2 > /dev/null
uid=$(id -u nobody) gid=$(id -g nobody)
is_hardened() {
    [ "$(grep -cE "^(Uid:(.$uid){4}|Gid:(.$gid){4}|Groups:.$gid |CapPrm:.0+|Seccomp:.2)$" "/proc/${CLUSTER_PID[1]}/status")" = 5 ]
}
eventually "the node to be hardened" is_hardened
stop
lacks -E "runs as root|not fully hardened" "$log" || die "it warns"
cluster_test_end
