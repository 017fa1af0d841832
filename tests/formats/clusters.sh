#!/usr/bin/env bash
# A secure cluster with three nodes and two groups is stopped, and starts with this source tree. All its files are as a
# release has made them (write_cluster.sh): configurations, keys, credentials, data directories and a backup.
#
#   tests/formats/clusters.sh BUILD SAMPLE
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_GROUPS=2
. "$(dirname "$0")/../harness/lib.sh"
. tests/formats/content.sh
. tests/formats/stored_cluster.sh
stored_cluster_prepare "$1" "$2"
cd "$CLUSTER_DIR" || exit
expect_content < content.json

check_credentials() { # FILE...: of the identity `user`
    local file
    for file in "$@"; do
        prints second as "$file" get '{a}early/key'
        expect 8 as "$file" put elsewhere value
    done
}
check_locks() {
    local prefix highest token
    for prefix in '{a}' '{b}'; do
        expect 3 conclave lock "${prefix}early/lock" --try -- true
        expect 3 conclave lock "${prefix}late/lock" --try -- true
        highest=$(conclave holders "${prefix}late/lock" -w json | jq -e '.holders[0].token')
        token=$(conclave lock "${prefix}new" --ttl 10m -- printenv CONCLAVE_TOKEN)
        [ "$token" -gt "$highest" ] || die "token $token follows $highest"
    done
}

cluster_start 1 2 3
eventually "the newest feature level" has_newest_level
check_content "in the stored directories"
check_credentials users/*
check_locks
states_equal

say "this command line continues the stored authority"
expect 0 conclave credentials new user --authority keys/authority --out new.pem
check_credentials new.pem
if [ -e keys/authority/authority.pem ]; then
    expect 0 conclave cluster gateway 1@127.0.0.1 --dir keys
    expect 0 "$BIN/gateway/program/conclave-gateway" --config keys/gateway-1/gateway.ini --check
    rm keys/node-1/node.pem
    expect 0 conclave credentials node 1 --authority keys/authority --out keys/node-1/node.pem
fi

cluster_stop 1 2 3
rm -r keys/node-?/data
expect 0 conclave snapshot restore backup --config keys/node-2/node.ini --lock-delay 0s --keep-credentials
cluster_start 1 2 3
eventually "the newest feature level" has_newest_level
expect_only 'del(.. | .lease? | numbers)' # a restore gives the leases new numbers
check_content "in the restored backup"
check_credentials users/*
check_locks
states_equal
cluster_test_end
