# Functions for the tests of `conclave import etcd`; sourced by each of them.
# shellcheck shell=bash
. "$(dirname "${BASH_SOURCE[0]}")/../clients/lib.sh"

SOURCE=127.0.0.1:4379
TARGET=$(gateway_address 1)
needs_root "ports that no other server has"
needs_programs etcdctl curl jq python3

at() { etcdctl --endpoints "$1" --dial-timeout "${CLUSTER_PATIENCE}s" --command-timeout "${CLUSTER_PATIENCE}s" "${@:2}"; }
old() { at "$SOURCE" "$@"; }
new() { at "$TARGET" "$@"; }
equal() { [ "$1" = "$2" ] || die "$3: expected '$2', but got '$1'"; } # GOT EXPECTED WHAT
grant() { old lease grant "$1" | cut -d' ' -f2; } # TTL
fill() { "$BIN/tests/import/fill" "${SOURCE#*:}" "$@"; } # PREFIX KEYS BYTES-OF-A-VALUE

has_level() { conclave status -w json | jq --exit-status 'all(.nodes[]; .level >= 13)' > /dev/null; }
cluster_begin() { # BUILD
    cluster_test_begin "$1" udp
    eventually "the feature level" has_level
}
use_etcd() { # VERSION: etcd_start will run this one
    [ "$1" != 3.7 ] || return 0
    needs_programs "$CACHE/etcd-$1/bin/etcd"
    PATH=$CACHE/etcd-$1/bin:$PATH
}

# imports STATUS [ARGUMENT...]: its report is then in the file "report", and its errors are in "said".
imports() {
    local status=0
    conclave import etcd -w json "${@:2}" > "$CLUSTER_DIR/report" 2> "$CLUSTER_DIR/said" || status=$?
    [ $status = "$1" ] || die "exit status $status, not $1, of import ${*:2}: $(cat "$CLUSTER_DIR"/{report,said})"
}
reports() { jq --exit-status "$1" "$CLUSTER_DIR/report" > /dev/null || die "not $1: $(cat "$CLUSTER_DIR/report")"; }
says() { grep -q -- "$1" "$CLUSTER_DIR/said" || die "it does not say '$1': $(cat "$CLUSTER_DIR/said")"; }

# What a client sees, with the rank of each revision in place of its number.
ranks() { "$@" --prefix -w json | python3 tests/import/ranks.py; } # COMMAND-THAT-GETS...
sides_are_equal() { # [PREFIX]
    ranks old get "${1:-}" > "$CLUSTER_DIR/old"
    ranks new get "${1:-}" > "$CLUSTER_DIR/new"
    [ -s "$CLUSTER_DIR/old" ] || die "etcd has no keys"
    diff "$CLUSTER_DIR"/{old,new} > "$CLUSTER_DIR/said" || die "the sides differ: $(head "$CLUSTER_DIR/said")"
}
