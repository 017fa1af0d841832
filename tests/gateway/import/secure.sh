#!/usr/bin/env bash
# An etcd with TLS, client certificates and users, and a secure cluster.
#
#   secure.sh BUILD VERSION
# shellcheck source=tests/gateway/import/lib.sh disable=SC2034
CLUSTER_NODES=1 CLUSTER_SEALED=1
. "$(dirname "$0")/lib.sh"

needs_programs openssl
use_etcd "$2"
cluster_begin "$1"
KEYS=$CLUSTER_DIR/keys
make_certificate top
make_certificate ca -CA "$KEYS/top.crt" -CAkey "$KEYS/top.key"
make_certificate stranger
for name in server reader; do
    make_certificate $name -CA "$KEYS/ca.crt" -CAkey "$KEYS/ca.key" -addext subjectAltName=IP:127.0.0.1
done
etcd_start 4379 '' --listen-client-urls "http://$SOURCE,https://127.0.0.1:4479" --client-cert-auth --bcrypt-cost 4 \
    --cert-file "$KEYS/server.crt" --key-file "$KEYS/server.key" --trusted-ca-file "$KEYS/ca.crt"
lease=$(grant 3000)
{
    old put --lease "$lease" shop/held me
    fill shop/ 50 20
    old put other 1
    for role in root shop $'odd\e[0m'; do old role add "$role"; done
    old role grant-permission shop readwrite --prefix shop/
    old role grant-permission shop read --prefix "it's \$(here)/"
    old role grant-permission shop write single
    old user add root:secret
    old user add reader --no-password
    old user add admin:secret
    old user grant-role root root
    old user grant-role reader shop
    old auth enable
} > /dev/null
url=https://127.0.0.1:4479 tls=(--etcd-cacert "$KEYS/ca.crt" --etcd-cert "$KEYS/reader.crt" --etcd-key "$KEYS/reader.key")

headline "refusals name their cause"
imports 8 "$SOURCE" && said 'Log in with --etcd-user'
ETCDCTL_USER=root:wrong imports 8 "$SOURCE" && said 'Cannot log in'
imports 7 $url && said 'TLS with'
imports 7 $url "${tls[@]:0:2}" && said 'certificate'
imports 7 $url --etcd-cacert "$KEYS/stranger.crt" "${tls[@]:2}" && said 'issuer'
imports 7 https://localhost:4479 "${tls[@]}" && said 'hostname mismatch'
imports 7 127.0.0.1:4479 && said 'https://'
imports 8 $url "${tls[@]}" && said 'name a part with --prefix'

headline "the users and roles"
printf 'secret\r\n' > "$KEYS/password"
expect 0 conclave import etcd $url "${tls[@]}" --etcd-user root --etcd-password-file "$KEYS/password" --dry-run
said "^#   It also has write for 'single'"
said "^# Choose other names for the role 'odd\\\\x1b\\[0m'"
said "^# Choose other names for the user 'admin'"
grep '^conclave [ri]' "$CLUSTER_DIR/said" > "$CLUSTER_DIR/commands"
# shellcheck disable=SC1091
(cd "$CLUSTER_DIR" && ln -s keys cluster && . ./commands > /dev/null)
ends_with 0 "it's \$(here)/" conclave role list || die "the role lacks a prefix: $(cat "$CLUSTER_DIR/said")"

headline "a team imports its own keys, and a quota interrupts that"
conclave credentials new reader --authority "$KEYS/authority" --out "$KEYS/reader.pem" > /dev/null
export ETCDCTL_CACERT=$KEYS/ca.crt ETCDCTL_CERT=$KEYS/reader.crt ETCDCTL_KEY=$KEYS/reader.key
team=(--credentials "$KEYS/reader.pem" "$url" --prefix shop/)
imports 8 "${team[@]}" --mirror-prefix theirs/ && said read
conclave identity set reader shop --quota keys=20 > /dev/null
imports 8 "${team[@]}" && said quota
conclave identity set reader shop --quota none > /dev/null
imports 0 "${team[@]}"
reports '.keys == 51 and .written == 32 and .users == null'
said 'etcdctl compaction'
open_gateway_start 1 --credentials "$KEYS/reader.pem" --identity gateway
unset "${!ETCDCTL@}"
old() { at "$SOURCE" --user root:secret "$@"; }
sides_are_equal shop/
ends_with 0 'TTL(3000)' new lease keep-alive --once "$lease" || die "the team cannot renew its lease"
cluster_test_end
