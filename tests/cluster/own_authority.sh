#!/usr/bin/env bash
# A company's authority signs for other services too. Nodes trust only one intermediate, and only one prefix of URIs.
#
#   tests/cluster/own_authority.sh BUILD udp
. "$(dirname "$0")/../harness/lib.sh"
keys_prepare "$1" "$2"
certify() { # NAME SIGNER EXTENSION...
    local more=() one
    for one in "${@:3}"; do more+=(-addext "$one"); done
    openssl req -config /dev/null -x509 -newkey ed25519 -nodes -days "${DAYS:-30}" -subj "/CN=$1" -keyout "$1.key" -out "$1.crt" \
        ${2:+-CA $2.crt -CAkey $2.key} "${more[@]}" 2> said || die "openssl: $(cat said)"
}
client() { # NAME SIGNER [EXTENSION]
    certify "$@" extendedKeyUsage=clientAuth
    cat "$1.key" "$1.crt" "$2.crt" root.crt > "$1.pem"
    add_voters "$1.pem"
}
authority=('basicConstraints=critical,CA:TRUE' keyUsage=keyCertSign)
PREFIX=spiffe://example.org/conclave/
certify root '' "${authority[@]}"
DAYS=20 certify ours root "${authority[@]}"
certify sibling root "${authority[@]}"
for node in "${ALL_NODES[@]}"; do
    certify "node$node" ours "subjectAltName=URI:conclave://0xc0c1/node/$node" extendedKeyUsage=serverAuth
    cat "node$node.key" "node$node.crt" ours.crt > "keys/node-$node/node.pem"
    add_voters "keys/node-$node/node.pem"
    set_key "$node" administrators "${PREFIX}admin, admin\nuri_prefix = $PREFIX"
done
client operator ours "subjectAltName=URI:${PREFIX}admin"
client laptop sibling "subjectAltName=URI:${PREFIX}admin"
client shop ours subjectAltName=URI:spiffe://example.org/shop/admin
client admin ours
export CONCLAVE_CREDENTIALS=$PWD/operator.pem
start_all

headline "the end of the authority counts as the end of a certificate"
[ "$(counter 2 security.certificate_end_s)" -lt $(($(date +%s) + 21 * 86400)) ] || die "node 2 ignores the end of its authority"

headline "a certificate from another intermediate of the same root is refused"
is_refused laptop.pem 'does not accept this certificate'

headline "and so is one with another URI, or with none"
is_refused shop.pem 'does not accept this certificate'
is_refused admin.pem 'does not accept this certificate'
any_logs 'refused the handshake of "admin" .*uri_prefix'

headline "beside a root, an intermediate is trusted if it is marked"
cp keys/node-1/node.pem good.pem
certificate keys | cat good.pem - > unmarked.pem
openssl x509 -in ours.crt -trustout | cat unmarked.pem - > marked.pem
cp unmarked.pem keys/node-1/node.pem
logs 1 'goes on with its old certificate'
cp marked.pem keys/node-1/node.pem
logs 1 'has read its certificate again'
conclave status -e "$(endpoint 1)" --timeout "${CLUSTER_PATIENCE}s" > /dev/null
says 'does not accept this certificate' as laptop.pem status -e "$(endpoint 1)" --timeout 10s
! as laptop.pem status -e "$(endpoint 1)" &> /dev/null || die "the other intermediate is trusted too"

headline "a node does not start with a certificate that its own authorities refuse"
cp keys/node-3/node.pem good.pem
cat node3.key node3.crt sibling.crt > keys/node-3/node.pem
add_voters keys/node-3/node.pem
! "$BIN/dataplane/conclaved" --check --config keys/node-3/node.ini 2> said || die "--check accepts it"
grep -q 'do not vouch' said || die "--check says: $(cat said)"
cp good.pem keys/node-3/node.pem

headline "a node from the other intermediate gets no channel"
cluster_stop 3
certify node3 sibling subjectAltName=URI:conclave://0xc0c1/node/3 extendedKeyUsage=serverAuth
cat node3.key node3.crt sibling.crt root.crt > keys/node-3/node.pem
add_voters keys/node-3/node.pem
cluster_start 3
any_logs 'the handshake with node 3 .* has failed: .*not trusted'
counter_is 3 security.calls 0 || die "node 3 has got a ticket"
cluster_test_end
