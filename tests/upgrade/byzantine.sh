#!/usr/bin/env bash
# A release without the Byzantine mode refuses a directory of that mode, and leaves it as it is.
#
#   tests/upgrade/byzantine.sh BUILD
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_NODES=4
. "$(dirname "$0")/lib.sh"
upgrade_prepare "$1"
tar -xf tests/formats/bft/11.tar.xz -C "$CLUSTER_DIR" data1
files() { bytes_of "$CLUSTER_DIR/data1" | grep -v '/lock$'; }
before=$(files)

status=0
timeout $CLUSTER_PATIENCE "$OLD/dataplane/conclaved" --config "$CLUSTER_DIR/node1.ini" > "$CLUSTER_DIR/said" 2>&1 || status=$?
tail -n 1 "$CLUSTER_DIR/said"
[ $status != 0 ] && [ $status -lt 124 ] || die "it has ended with status $status"
grep -q 'group 32768' "$CLUSTER_DIR/said" || die "it does not say why"
[ "$(files)" = "$before" ] || die "it has changed the directory"
cluster_test_end
