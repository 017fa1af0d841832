#!/usr/bin/env bash
# Wrong command lines, a cluster that is too small, and one with several groups.
#
#   mistakes.sh BUILD
# shellcheck source=tests/gateway/import/lib.sh disable=SC2034
CLUSTER_NODES=1 CLUSTER_GROUPS=2
. "$(dirname "$0")/lib.sh"

move() { imports "$1" "$SOURCE" --mirror-prefix '{a}/' "${@:2}"; }
scripted() { # STATUS ANSWER...: a dry run with scripted.py, whose first answers are for the status and the leases
    rm -f "$CLUSTER_DIR/scripted"
    python3 tests/gateway/import/scripted.py 5379 "${@:2}" > "$CLUSTER_DIR/scripted" &
    eventually "the server" grep -qs listening "$CLUSTER_DIR/scripted"
    imports "$1" 127.0.0.1:5379 --mirror-prefix '{a}/' --dry-run
    wait $! || true
}

TEST_DURABILITY=disk
cluster_test_prepare "$1" udp
limit 100 1024
etcd_start 4379 '' --max-request-bytes 3000000
fill "$(printf 'small/%060d' 0)" 500 70
fill large/ 5 100000
old put "$(printf '%0400d' 0)" "$(printf '%01000d' 0)" --lease "$(grant 3000)" > /dev/null

headline "the command line"
imports 2 && said ETCDCTL_ENDPOINTS
imports 2 ftp://host && said 'no such scheme'
imports 2 "$SOURCE" --compare --overwrite
imports 2 "$SOURCE" --mirror-prefix "$(printf '%0129d' 0)" && said '128 bytes'
imports 7 127.0.0.1:1 && said 'cannot connect'
imports 7 "https://$SOURCE" && said 'uses TLS'
imports 8 "$SOURCE" && said '--mirror-prefix'
TMPDIR=/nonexistent move 1 && said 'Set TMPDIR'

headline "unusual answers"
no_keys=0:0a021801
scripted 8 0: 0 $no_keys 0: 0: && said 'leases of etcd: the response is not one of etcd'
scripted 0 0: 0: 8 $no_keys 0: 0: # etcd finds a page too long to send

headline "it says how large the cluster must be, and that is enough"
move 8
keys=$(least keys) pieces=$(least pieces)
equal "$keys" 509 "the keys that it needs"
prints '' conclave get '' --prefix --keys-only
limit "$keys" "$pieces"
has_room() { conclave import etcd "$SOURCE" --mirror-prefix '{a}/' --dry-run > /dev/null 2>&1; }
eventually "the new limits" has_room
ETCDCTL_ENDPOINTS=127.0.0.1:1,$SOURCE imports 0 --mirror-prefix '{a}/'
reports '.written == 506 and .etcd_retries == 1'

headline "a lease of the cluster has the same id, but another TTL"
limit 2000 100000
open_gateway_start 1 --prefix '{b}/'
lease_with() { curl --silent --fail "http://$1/v3/lease/grant" -d "{\"ID\": 7, \"TTL\": $2}" > /dev/null; }
lease_with "$SOURCE" 3000
eventually "room for a lease" lease_with "$TARGET" 4000
imports 11 "$SOURCE" --mirror-prefix '{b}/' --overwrite && said 'lease 0000000000000007 with another TTL'

headline "a value that is too large"
fill huge/ 1 1600000
move 8
reports '.differences.too_large.keys == ["huge/00000000"]'
cluster_test_end
