#!/usr/bin/env bash
# The gateway of one team does not learn who holds the leases of another. Other gateways list each user's own.
#
#   tests/gateway/several/lease_owners.sh BUILD [BUILD of the second gateway]
# shellcheck disable=SC2034 # for cluster_init
CLUSTER_NODES=1
. "$(dirname "$0")/../users/lib.sh"
users_prepare "$1"
users_start
make_user shop read,write:shop/
make_user merger-project read,write:secret/
conclave role set gateway read:shop/ read:secret/ # only [security] gateways lets it know the names
secure_gateway_start 1
BIN=${2:-$BIN} secure_gateway_start 2

grant() { AT=$1 post "$2" lease/grant '{"TTL": 600}' | jq -r .ID; } # GATEWAY USER
lists() { # GATEWAY USER LEASE...
    local listed
    listed=$(AT=$1 post "$2" lease/leases '{}' | jq -r '.leases[]?.ID' | sort)
    equal "$listed" "$(printf '%s\n' "${@:3}" | sort)" "the leases of $2 at gateway $1"
}
has_in_mirror() { grep -qa "$2" "$1/mirror"; } # DIRECTORY TEXT

headline "each user has its own leases at both gateways"
secret=("$(grant 1 merger-project)" "$(grant 2 merger-project)")
shop=("$(grant 1 shop)" "$(grant 2 shop)")
for at in 1 2; do
    lists $at merger-project "${secret[@]}"
    lists $at shop "${shop[@]}"
done

headline "a team's own gateway gets no other name from the feed"
OWN=shop.pem secure_gateway_start 3 '[users]\nidentity = gateway\n[mirror]\ndata_dir = own'
grant 1 merger-project > /dev/null
grant 2 merger-project > /dev/null
own=$(grant 3 shop)
conclave put shop/last marker > /dev/null
eventually "the mirror to have all leases" has_in_mirror own marker
lacks -qa merger-project own/mirror || die "the mirror names another team's identity"
lists 3 shop "$own"
users_end
