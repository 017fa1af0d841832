#!/usr/bin/env bash
# health.sh BUILD: a gateway whose credentials are refused or have expired says so, until they are of use again.
export CLUSTER_NODES=1
. "$(dirname "$0")/lib.sh"

users_prepare "$1"
users_start
cp gateway.pem own.pem
OWN=own.pem secure_gateway_start 1 '[status]\nlisten = 127.0.0.1:0'
STATUS=$(sed -n 's/.*health and metrics are at //p' gateway1.log)
has_reason() { [ "$(web "$STATUS/health" | jq -r .reason)" = "$1" ]; } # REASON
health_becomes() { eventually "the reason '$1'" has_reason "$1"; } # REASON
install_credentials() { cp "$1" own.new && mv own.new own.pem; } # FILE

headline "its identity is removed, and comes back"
health_becomes ''
conclave identity remove gateway > /dev/null
health_becomes 'CREDENTIALS REFUSED'
says 'cluster refuses' web "$STATUS/readyz"
shows gateway1.log "does not accept the gateway's credentials, so it sends its clients away"
conclave identity set gateway gateway > /dev/null
rm gateway.pem gateway.key
make_credentials gateway
install_credentials gateway.pem
health_becomes ''

headline "its credentials expire, and are replaced"
conclave credentials new gateway --authority keys/authority --valid 2s --out short.pem > /dev/null
install_credentials short.pem
health_becomes 'CREDENTIALS EXPIRED'
[ "$(metric 1 credentials_expiry_seconds)" -le "$(date +%s)" ] || die "the metric does not show the end"
prints ok web "$STATUS/livez"
install_credentials gateway.pem
health_becomes ''

headline "a renewal leaves files that would stop the next start"
eventually "no warnings" metric_is 1 warnings 0
mv listener.key away.key
echo damaged > own.pem
eventually "two warnings" metric_is 1 warnings 3
shows gateway1.log 'could not start with its .security. credentials'
mv away.key listener.key
install_credentials gateway.pem
eventually "no warnings" metric_is 1 warnings 0
users_end
