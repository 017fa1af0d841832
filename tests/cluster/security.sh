#!/usr/bin/env bash
# A secure cluster with two groups, as its operator, a limited client, a greedy client and a stranger see it.
#
#   tests/cluster/security.sh BUILD udp|dpdk
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEALED=1 CLUSTER_GROUPS=2 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$1" "$2"
keys=$CLUSTER_DIR/keys
denied() { # PERMISSION ARGUMENT...
    expect 8 as_client alice "${@:2}"
    said "permission.*$1"
}
audited() { grep -q -- "audit: $1" "$CLUSTER_DIR"/node*.log; }

headline "a client without credentials is told how to get them"
CONCLAVE_CREDENTIALS='' expect 8 conclave get x
said "conclave credentials new"

headline "a role limited to team-a/"
conclave role set team-a read,write,lock:team-a/
conclave identity set alice team-a --quota watches=1
conclave credentials new alice --authority "$keys/authority" --out "$keys/alice.pem"
# shellcheck disable=SC2046 # one word or none
conclave credentials new greedy $(pre_shared) --authority "$keys/authority" --out "$keys/greedy.pem"
expect 8 as_client greedy get team-a/1
said "identity"
for name in team-b/{1..4} team-a team-a/{1..4}; do conclave put "$name" "value of $name" > /dev/null; done
cluster_hold team-b/lock
denied read get team-b/1
denied read get --prefix team-b/
denied read watch team-b/1 --count 1
denied read holders team-b/lock
denied write put team-b/1 x
denied write del team-b/1
denied lock lock team-b/other -- true
denied lock elect team-b/other me -- true
denied force force-release team-a/lock --yes
denied admin role set team-a admin
denied admin snapshot save "$CLUSTER_DIR/backup"
in_bft || denied monitor member remove 3 # it reads the members first
denied monitor counters --timeout "${CLUSTER_PATIENCE}s"
denied read txn 'if exists team-b/1 then get team-b/1'
[ "$(as_client alice get --prefix '' -w json | jq -c '[.. | .name? // empty] | sort')" = '["team-a/1","team-a/2","team-a/3","team-a/4"]' ] ||
    die "a list has other names than those of team-a"
for group in $(seq 0 $((CLUSTER_GROUPS - 1))); do # the names of team-b come first in the history
    as_client alice watch --prefix team --group $group --from 1 --count 1 > "$CLUSTER_DIR/said"
    said "team-a/"
done
watchers=()
for _ in "${ALL_NODES[@]}" more; do # than the nodes have room for
    CONCLAVE_CREDENTIALS=$keys/alice.pem start_in_net "$BIN/client/conclave" watch team-a/1 2>> "$CLUSTER_DIR/watches"
    watchers+=($!)
done
eventually "the quota of watches" grep -q quota "$CLUSTER_DIR/watches"
kill "${watchers[@]}" 2> /dev/null || true
eventually "the audit line of a denial" audited '"alice" at .* was denied put "team-b/1"'
conclave force-release team-b/lock --yes > /dev/null
eventually "the audit line of a forced release" audited '"admin" at .*team-b/lock'

headline "certificates of another authority, with an intermediate one"
(
    cd "$keys" && umask 077
    certify() { # NAME SIGNER EXTENSION
        openssl req -x509 -newkey rsa:2048 -nodes -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" ${2:+-CA $2.crt -CAkey $2.key} \
            -addext "$3" 2> /dev/null
    }
    certify root '' keyUsage=keyCertSign
    certify middle root keyUsage=keyCertSign
    certify leaf middle subjectAltName=URI:spiffe://example.org/app
    sed -n '/BEGIN CERT/,/END CERT/p' authority/authority.pem | cat leaf.key leaf.crt middle.crt - > foreign.pem
    add_voters foreign.pem
)
conclave identity set spiffe://example.org/app team-a
expect 8 as_client foreign get team-a/1
eventually "the audit line of a handshake" audited 'refused the handshake of "spiffe://example.org/app"'
for node in "${ALL_NODES[@]}"; do cat "$keys/root.crt" >> "$keys/node-$node/node.pem"; done # for the next start

headline "a greedy client costs nobody a lease"
conclave identity set greedy team-a --quota requests=200,keys=10
CONCLAVE_CREDENTIALS=$keys/greedy.pem start_in_net "$BIN/client/conclave" lock team-a/own --ttl 6s > "$CLUSTER_DIR/own.log"
own=$!
CONCLAVE_CREDENTIALS=$keys/alice.pem start_in_net "$BIN/client/conclave" lock team-a/lock --ttl 6s > "$CLUSTER_DIR/other.log"
other=$!
for name in own other; do eventually "the lock in $name.log" grep -q '^[0-9]' "$CLUSTER_DIR/$name.log"; done
seq -f 'put team-a/greedy%g x' 100000 > "$CLUSTER_DIR/flood"
# shellcheck disable=SC2016 # without a redirection of its own, a background command reads /dev/null
CONCLAVE_CREDENTIALS=$keys/greedy.pem start_in_net sh -c 'exec "$0" shell --fail-at-end < "$1"' "$BIN/client/conclave" "$CLUSTER_DIR/flood" \
    > "$CLUSTER_DIR/flood.log" 2>&1
flood=$!
eventually "the quota of keys" grep -q quota "$CLUSTER_DIR/flood.log"
sleep 7 # longer than the leases
kill -KILL $flood
kill $own $other && wait $own && wait $other || die "a lease was lost"
[ "$(counter_sum security.over_rate)" -gt 0 ] || die "the rate was not limited"

headline "revoked credentials stop at once"
CONCLAVE_CREDENTIALS=$keys/alice.pem start_in_net "$BIN/client/conclave" lock team-a/held --ttl 5s -- sleep 600 2> /dev/null
holder=$!
eventually "alice's lock" lock_is_held team-a/held
conclave identity revoke alice
conclave lock team-a/held --wait 90s -- true
! wait $holder || die "the holder has not noticed it"
expect 8 as_client alice get team-a/1
said "revoked"

headline "roles survive a restart of all nodes, and garbage changes nothing"
cluster_kill "${ALL_NODES[@]}"
cluster_start "${ALL_NODES[@]}"
[ "$(as_client greedy get team-a/2)" = "value of team-a/2" ] || die "the role is gone"
expect 8 as_client alice get team-a/1
expect 0 as_client foreign get team-a/1
eventually "node 1 to start" answers_status 1
in_net python3 - "${ENDPOINTS%%,*}" << 'END'
import random, socket, sys
host, port = sys.argv[1].split(":")
out, chance = socket.socket(socket.AF_INET, socket.SOCK_DGRAM), random.Random(1)
for _ in range(3000):
    kind, length = chance.choice([(1, 200), (3, 48), (4, 280), (5, 80), (6, 24), (8, 32), (10, 1024), (12, 16)])
    out.sendto(b"CNCL\2" + bytes([kind, 0, 0]) + chance.randbytes(length - 8), (host, int(port)))
END
garbage_has_arrived() { [ "$(counter_sum security.bad_ticket)" -gt 0 ]; }
eventually "the garbage to arrive" garbage_has_arrived
states_equal

headline "secrets stay in their files"
pid=${CLUSTER_PID[1]}
secret=$keys/node-1/cluster.secret
! in_bft || secret=$keys/node-1/voter.key
grep -hv -- ----- "$secret" "$keys"/node-1/node.pem | grep -E '^[A-Za-z0-9+/=]{40,}$' > "$CLUSTER_DIR/lines" # fails without a key
"$BIN/dataplane/conclaved" --config "$CLUSTER_DIR/node1.ini" --check > "$CLUSTER_DIR/check.log"
lacks -qaFf "$CLUSTER_DIR/lines" "$CLUSTER_DIR"/*.log "/proc/$pid/cmdline" || die "a key is in a log or in the process title"
grep -qE '^Max core file size +0 +0' "/proc/$pid/limits" || die "the node may dump core"
threads=0
for task in "/proc/$pid"/task/*; do
    name=$(cat "$task/comm") && facts=$(cat "$task/status") || continue # the kernel ends its idle workers
    [[ $name != iou-* ]] || continue
    [ "$(grep -cE '^(CapEff:.0+|CapPrm:.0+|NoNewPrivs:.1|Seccomp:.2)$' <<< "$facts")" = 4 ] ||
        die "the thread $name is not hardened"
    threads=$((threads + 1))
done
[ $threads -gt 1 ] || die "only $threads threads were checked"
chmod g+r "$secret" "$keys/greedy.pem"
expect 2 "$BIN/dataplane/conclaved" --config "$CLUSTER_DIR/node1.ini" --check
said "chmod 600"
expect 2 as_client greedy get team-a/1
said "chmod 600"
cluster_test_end
