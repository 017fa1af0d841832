#!/usr/bin/env bash
# Revocations in a secure cluster with two groups: by date and by fingerprint, with issuers whose clocks are wrong,
# and across a restore and a recovery.
#
#   tests/cluster/revocation.sh BUILD udp
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_SEALED=1 CLUSTER_GROUPS=2 CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
cluster_test_begin "$1" "$2"
keys=$CLUSTER_DIR/keys
spawn_as() { CONCLAVE_CREDENTIALS=$keys/$1.pem start_in_net "$BIN/client/conclave" "${@:2}"; }
audited() { cat "$CLUSTER_DIR"/node*.log | grep -q -- "audit: $1"; }
issue() { conclave credentials new "$1" --authority "$keys/authority" --out "$keys/$2.pem" "${@:3}" > /dev/null; } # NAME FILE
fingerprint() { conclave credentials show "$keys/$1.pem" -w json | jq -r .fingerprint; }
works() { for group in $(seq 0 $((CLUSTER_GROUPS - 1))); do expect 0 as_client "$1" get --prefix app/ --group $group; done; }
revoked() {
    for group in $(seq 0 $((CLUSTER_GROUPS - 1))); do
        expect 8 as_client "$1" get --prefix app/ --group $group
        said revoked
    done
}
issue_at() ( # NAME FILE DATE
    cd "$keys" && umask 077 && : > index && echo 01 > serial
    printf '[ca]\ndefault_ca=c\n[c]\ndatabase=index\nserial=serial\nnew_certs_dir=.\ndefault_md=default\npolicy=p\n[p]\ncommonName=supplied\n' > ca.ini
    openssl req -new -newkey ed25519 -nodes -subj "/CN=$1" -keyout "$2.key" -out request 2> /dev/null
    openssl ca -batch -notext -config ca.ini -cert authority/authority.pem -keyfile authority/authority.pem -in request \
        -out "$2.crt" -days 30 -startdate "$(date -u -d "$3" +%y%m%d%H%M%SZ)" 2> /dev/null
    sed -n '/BEGIN CERT/,/END CERT/p' authority/authority.pem | cat "$2.key" "$2.crt" - > "$2.pem"
    add_voters "$2.pem"
)
takes_fingerprints() { conclave identity revoke nobody --fingerprint 0000000000000001 2> /dev/null; }
eventually "the newest feature level" takes_fingerprints
conclave role set app read,write,lock:app/
for name in app fast slow gone; do conclave identity set $name app; done
for number in 1 2 3 4; do conclave put app/$number x > /dev/null; done

headline "one key is revoked, and another client of the name keeps its lock and its events"
issue app kept
issue app leaked
# shellcheck disable=SC2046 # one word or none
issue app shared $(pre_shared)
spawn_as kept lock app/held --ttl 5s > "$CLUSTER_DIR/held"
holder=$!
from=$(($(conclave put app/watched 0 -w json | jq .revision) + 1))
spawn_as kept watch app/watched --from $from --count 3 > "$CLUSTER_DIR/events"
watcher=$!
spawn_as leaked watch app/watched --from $from > "$CLUSTER_DIR/leaked" 2>&1
thief=$!
conclave put app/watched 1 > /dev/null
for file in held events leaked; do eventually "output in $file" [ -s "$CLUSTER_DIR/$file" ]; done
conclave identity revoke app --file "$keys/leaked.pem"
conclave put app/watched 2 > /dev/null
conclave identity revoke app --fingerprint "$(fingerprint shared)"
conclave put app/watched 3 > /dev/null
wait $watcher || die "a valid watch has failed"
wait $thief && die "the watch of revoked credentials has ended without an error"
grep -qi denied "$CLUSTER_DIR/leaked" || die "the watch does not say why it has ended"
revoked leaked
revoked shared
works kept
kill $holder && wait $holder || die "a valid client has lost its lock"
eventually "the audit line" audited ".* revoked the credentials of \"app\" with the fingerprint $(fingerprint leaked)"
expect 0 conclave identity list
said "identity revocations"
expect 0 conclave identity revocations
said "app fingerprint=$(fingerprint leaked)"

headline "a new watch of a revoked or unknown client ends"
issue stranger stranger
for client in leaked stranger; do
    CONCLAVE_CREDENTIALS=$keys/$client.pem expect 8 in_net timeout "$CLUSTER_PATIENCE" "$BIN/client/conclave" watch app/watched
done

headline "mistakes are named"
expect 2 conclave identity revoke app --fingerprint "$(openssl x509 -in "$keys/kept.pem" -noout -fingerprint -sha256)"
said "whole certificate"
expect 2 conclave identity revoke fast --file "$keys/kept.pem"
said "are for 'app'"
expect 0 conclave identity revoke ap --older-than 1d
said "no identity 'ap'"
expect 10 conclave identity remove admin
said "administrators"

headline "an administrator is revoked with its certificate alone"
issue admin second
openssl x509 -in "$keys/second.pem" -out "$keys/second.crt" && chmod 644 "$keys/second.crt"
expect 0 conclave identity revoke admin --file "$keys/second.crt"
[ ! -s "$CLUSTER_DIR/said" ] || die "a warning: $(cat "$CLUSTER_DIR/said")"
revoked second

early_credentials() {
    headline "credentials with a date in the future"
    issue_at fast used '+2 minutes'
    issue_at slow unused '+2 minutes'
    from=$(conclave put app/watched 4 -w json | jq .revision)
    expect 0 as_client used watch app/watched --from "$from" --count 1 # in one group only, and perhaps at a follower
    expect 0 conclave identity revoke fast
    said "work only if they are made at least"
    revoked used
    said "They are dated"
    conclave identity revoke slow
    issue slow fresh
    works fresh
    revoked unused
    expect 0 conclave identity revocations
    said "slow fingerprint=$(fingerprint unused)"
}
# The Byzantine mode lets them wait for their date.
if in_bft; then conclave identity revoke slow; else early_credentials; fi

headline "the limit does not fall, and an issuer that backdates is told so"
conclave identity revoke slow --older-than 2d
issue_at slow backdated '-1 hour'
revoked backdated
said "dated $(conclave credentials show "$keys/backdated.pem" -w json | jq -r .valid_from), .*backdates"

headline "a removal ends the leases"
issue gone gone
for number in 1 2 3 4; do as_client gone lock app/lock$number --detach --ttl 24h > /dev/null; done
as_client kept lock app/stays --detach --ttl 24h > /dev/null
conclave identity remove gone --end-leases
for number in 1 2 3 4; do conclave lock app/lock$number --try -- true; done
lock_is_held app/stays || die "the lease of another identity has ended"

headline "the next owner of a removed name shares nothing with the old credentials"
conclave identity set gone app
revoked gone
issue gone successor
works successor

headline "a restore says what it undoes"
conclave snapshot save "$CLUSTER_DIR/backup" > /dev/null
conclave identity revoke app --file "$keys/kept.pem"
restore() {
    cluster_stop "${ALL_NODES[@]}"
    rm -r "$CLUSTER_DIR"/data?
    expect 0 conclave snapshot restore "$CLUSTER_DIR/backup" --config "$CLUSTER_DIR/node1.ini" --lock-delay 0s "$@"
}
restore --keep-credentials
said "Later revocations are undone"
said "Still revoked$(with_groups ' in group 1'): 'app' with the fingerprint $(fingerprint leaked)"
expect 0 conclave cluster recover "$CLUSTER_DIR/data1" --dry-run
said "Later revocations are undone"
cluster_start "${ALL_NODES[@]}"
works kept
revoked leaked

headline "a restore and a recovery can revoke everything"
start_with_new_credentials() { # FILE
    said "All credentials from before"
    said "gateways, use .conclave credentials renew"
    issue admin "$1"
    export CONCLAVE_CREDENTIALS=$keys/$1.pem
    cluster_start "${ALL_NODES[@]}"
    works "$1"
}
restore --revoke-credentials
start_with_new_credentials third
revoked kept
revoked admin/admin
cluster_stop "${ALL_NODES[@]}"
rm -r "$CLUSTER_DIR"/data[2-9]
expect 0 conclave cluster recover "$CLUSTER_DIR/data1" --yes --revoke-credentials --lock-delay 0s
start_with_new_credentials fourth
revoked third
cluster_test_end
