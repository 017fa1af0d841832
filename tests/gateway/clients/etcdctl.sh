#!/usr/bin/env bash
# One version of etcdctl with a gateway.
#
#   etcdctl.sh BUILD VERSION
. "$(dirname "$0")/lib.sh"
. tests/gateway/clients/etcdctl_checks.sh

check_snapshot() {
    local file=$CLUSTER_DIR/snapshot
    must_match ".*Snapshot saved at $file.*" ctl snapshot save "$file"
    uses_etcd || expect 0 "$BIN/client/conclave" snapshot inspect "$file"
}

# `check perf` is left out: it takes a minute, and fails on a busy machine.
check_datascale() {
    must_match '.*PASS: Approximate system memory used.*' ctl check datascale --load s
}

keys_at() { ETCDCTL_ENDPOINTS=$1 ctl get "$2" --prefix; } # ADDRESS PREFIX
has_copy() { local keys && keys=$(keys_at "$1" "$3") && [ -n "$keys" ] && [ "$keys" = "$(keys_at "$2" "$3")" ]; }

# make-mirror copies the present keys, and then follows the changes.
check_mirror() { # FROM TO PREFIX
    local -x ETCDCTL_ENDPOINTS=$1
    must_match OK ctl put "$3small" 1
    must_match OK ctl put "$3$(printf '%0300d' 0)" "$(printf '%05000d' 0)"
    ctl_start mirror make-mirror --prefix "$3" --dest-prefix "$3" "$2"
    eventually "the copy at $2" has_copy "$@"
    must_match 'SUCCESS 1 OK' ctl txn <<< $'\n'"del $3small"$'\n'"put $3later 2"$'\n\n\n'
    eventually "the changes at $2" has_copy "$@"
    stop_process $!
}

ETCDCTL=etcdctl-$2
needs_programs "$ETCDCTL"
clients_begin "$1"
for check in keys large_value txn watch lease lock election cluster snapshot datascale; do
    say "$check"
    "check_$check"
done
say make-mirror
etcd_start 5379
check_mirror 127.0.0.1:5379 "$ETCDCTL_ENDPOINTS" in/
check_mirror "$ETCDCTL_ENDPOINTS" 127.0.0.1:5379 out/
cluster_test_end
