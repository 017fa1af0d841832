# Unpacks a cluster that write_cluster.sh has stored. The test sets CLUSTER_GROUPS=2.
# shellcheck shell=bash disable=SC2034 # cluster_init reads CLUSTER_KEY

# From now on, the time of day of all programs is an hour after the cluster was stored, so no certificate ever expires.
stored_cluster_prepare() { # BUILD SAMPLE
    needs_root "the stored addresses"
    CLUSTER_KEY=0
    cluster_test_prepare "$1" udp
    rm "$CLUSTER_DIR"/node?.ini
    tar xJf "tests/formats/clusters/$2.tar.xz" --no-same-owner -C "$CLUSTER_DIR"
    sed -i "s|\"/srv/conclave/|\"$CLUSTER_DIR/|" "$CLUSTER_DIR"/keys/node-?/node.ini
    grep -q '^pre_shared' "$CLUSTER_DIR/keys/node-1/node.ini" || # the changelog's step for a cluster with passwords
        sed -i '/^credentials = /a pre_shared = on' "$CLUSTER_DIR"/keys/node-?/node.ini
    export CONCLAVE_CREDENTIALS=$CLUSTER_DIR/keys/admin/admin.pem
    export CLOCK_AHEAD_S=$(($(cat "$CLUSTER_DIR/time") + 3600 - EPOCHSECONDS))
    export LD_PRELOAD=$BIN/tests/gateway/trial/libwrong_clock.so
    export ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0
    [ -e "$LD_PRELOAD" ] || die "$LD_PRELOAD is not built"
}
