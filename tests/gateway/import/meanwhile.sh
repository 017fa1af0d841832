#!/usr/bin/env bash
# What can happen during an import: etcd changes, compacts or is cut off, leases end, packets get lost, and the command
# is killed.
#
#   meanwhile.sh BUILD
# shellcheck source=tests/gateway/import/lib.sh
. "$(dirname "$0")/lib.sh"

# meddles STATUS COMMAND [OPTION...]: runs COMMAND after etcd has sent the first page of keys. NEXT is another URL.
meddles() {
    rm -f "$CLUSTER_DIR/relay"
    python3 tests/gateway/import/meddle.py 5379 4379 "$2" > "$CLUSTER_DIR/relay" &
    local relay=$!
    eventually "the relay" grep -qs listening "$CLUSTER_DIR/relay"
    imports "$1" "127.0.0.1:5379${NEXT:+,$NEXT}" "${@:3}"
    kill_process $relay
}
has_keys() { [ -n "$(conclave get "$1" --prefix --keys-only --limit 1 || die "cannot list $1")" ]; }
has_no_keys() { ! has_keys "$1"; }

needs_programs nft
cluster_begin "$1"
open_gateway_start 1
etcd_start 4379
ctl="etcdctl --endpoints $SOURCE --command-timeout 90s"
old put 0/mark MEDDLE > /dev/null
fill keys/ 300 20

headline "the connection breaks"
meddles 0 false
reports '.etcd_retries == 1 and .written == 301'

headline "the next URL is another etcd"
etcd_start 6379
other=$!
at 127.0.0.1:6379 put other 1 > /dev/null
NEXT=127.0.0.1:6379 meddles 8 false --delete
said 'more than one etcd'
kill_process $other

headline "etcd compacts the revision"
meddles 0 "$ctl compaction \$($ctl put late 1 -w json | jq .header.revision)"
said 'Reading begins again'
sides_are_equal

headline "a client still writes to etcd"
meddles 9 "$ctl put late 2 && $ctl del keys/00000000 && $ctl put later 1"
reports '.differences.changed_in_etcd.keys == ["keys/00000000", "late", "later"]'
equal "$(new get late --print-value-only)" 1 "the value at the revision that was read"
imports 0 "$SOURCE" --overwrite --delete
reports '.written == 2 and .deleted == 1'
sides_are_equal

headline "a client writes to the cluster"
meddles 11 "$BIN/client/conclave put late theirs --timeout 90s" --overwrite
equal "$(conclave get late)" theirs "the other client's value"
imports 0 "$SOURCE" --overwrite
sides_are_equal

headline "a lease ends in etcd, and waits for its client in the cluster"
lease=$(grant 4)
etcdctl --endpoints "$SOURCE" lease keep-alive "$lease" > /dev/null &
old put --lease "$lease" 0/held me > /dev/null
meddles 0 "kill $! && $ctl lease revoke $lease" --keep-leases 7s
reports '.expired_in_etcd == 1'
ends_with 0 'TTL(4)' new lease keep-alive --once "$lease" || die "the lease has ended before its client was back"
eventually "the lease to end" has_no_keys 0/held

headline "packets get lost, and the command is killed"
fill lossy/ 3000 20
fill lossy/ 500 3000 # changes some of them
nft 'add table ip loss; add chain ip loss in { type filter hook input priority 0; };
    add rule ip loss in meta l4proto udp numgen inc mod 50 0 drop'
kills_an_import() { # false if the import has ended before
    local status=0
    has_no_keys lossy/ || expect 0 conclave del lossy/ --prefix --atomic
    "$BIN/client/conclave" import etcd "$SOURCE" --overwrite &> /dev/null &
    eventually "the first keys" has_keys lossy/
    kill -KILL $! 2> /dev/null || true
    wait $! 2> /dev/null || status=$?
    [ $status = 137 ]
}
eventually "an import that still runs" kills_an_import
imports 0 "$SOURCE" --mirror-prefix copy/ --prefix lossy/
reports '.commits_repeated > 0'
conclave del copy/ --prefix --atomic > /dev/null
imports 0 "$SOURCE" --overwrite
nft flush ruleset
sides_are_equal

headline "large values follow many small ones"
fill lossy0/ 6000 1
fill lossy1/ 30 1400000
imports 0 "$SOURCE" --dry-run
reports '.differences.missing.count == 6030'
cluster_test_end
