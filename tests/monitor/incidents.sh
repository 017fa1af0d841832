#!/usr/bin/env bash
# Causes incidents in a secure cluster with a gateway. Each must fire an alert in a real Prometheus. The alert's text
# must name the cause, or a command or log that does.
#
#   tests/monitor/incidents.sh BUILD
# shellcheck disable=SC2034 # read by cluster_config
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../gateway/users/lib.sh"
. tests/monitor/lib_prometheus.sh
needs_root "a firewall and a small disk"
needs_programs prometheus nft setpriv

status_address() { echo "127.0.0.1:$((9100 + $1))"; } # NODE. 0 is Prometheus, and 4 the gateway
alert_has() { # ALERT PATTERN
    fetch 0 /api/v1/alerts | jq -r --arg name "$1" '.data.alerts[] | select(.labels.alertname == $name) |
        .annotations | "\(.summary). \(.description)"' > said && grep -- "$2" said > found
}
alert_says() { eventually "$1 with '$2'" alert_has "$@" && say "$1: $(head -n 1 found)"; } # ALERT PATTERN
# A busy machine does make disks and writes slow, and a refusal counts for five minutes.
is_quiet() { finds 'min(conclave_healthy) == 1 unless on () ALERTS{alertname!~".*Slow|.*Elections|.*Quota.*|.*Handshakes.*|.*Behind|.*DiskErrors"}'; }
check_says() { eventually "'$1' from the check" ends_with 15 "$1" conclave status --strict; } # PATTERN
block() { nft "add table ip test; add chain ip test out { type filter hook output priority 0; }; add rule ip test out $* drop"; }
unblock() { nft delete table ip test; }
install_file() { cp "$1" "$2.new" && mv "$2.new" "$2"; } # FROM TO

users_prepare "$1"
for node in 1 2 3; do
    set_key $node pre_shared off
    set_key $node listen "$(status_address $node)"
done
small_disk 3 80 # the log and the snapshots of the last incident take 44 MiB
users_start
make_user team read,write:team/
cp gateway.pem own.pem
OWN=own.pem secure_gateway_start 1 "[etcd]\nname = first\n[status]\nlisten = $(status_address 4)"
gateway_stop 1
# The firewall knows it by its group.
gateway_spawn 1 setpriv --regid 4242 --clear-groups "$BIN/gateway/program/conclave-gateway" --config gateway1.ini
prometheus_start "'$(status_address 4)'"

headline "the rules and the dashboard use only metrics that exist, and a healthy cluster fires no alert"
finds 'sum(up) == 4 and on () conclave_gateway_registered == 1'
shows gateway1.log 'ready for'
GATEWAY_URL[1]=$(sed -n 's/.*ready for .* at //p' gateway1.log)
grep -o 'conclave_\(gateway\|security\)_[a-z_]*' "$RULES" | sort -u | while read -r metric; do finds "$metric"; done
is_quiet

headline "a user is at its quota"
conclave identity set team team --quota keys=1 > /dev/null
finds 'min(min_over_time(conclave_node_over_quota_total[1m])) == 0'
says revision post team kv/put '{"key": <team/1>}'
says 'space exceeded\|quota' post team kv/put '{"key": <team/2>}'
alert_says ConclaveQuotaReached 'reached a quota.*conclave identity list'
says '^team .* keys=1 .* max_keys=1' conclave identity list
dashboard_queries | grep gateway | grep -v findings | while read -r expression; do finds "$expression"; done

headline "a firewall cuts the gateway off"
block meta skgid 4242 meta l4proto udp
alert_says ConclaveGatewayCutOff "$(status_address 4) reaches no leader.*firewalls"
alert_says ConclaveGatewayGone 'Gateway first is gone'
ends_with 8 'enied' as team.pem gateway forget first || die "a user can dismiss a gateway: $(cat said)"
unblock
is_quiet

headline "its credentials expire"
conclave credentials new gateway --authority keys/authority --valid 3s --out short.pem > /dev/null
install_file short.pem own.pem
alert_says ConclaveGatewayCredentialsRefused 'credentials .* have expired.*Replace the file'
install_file gateway.pem own.pem
is_quiet

headline "its key becomes readable, and its certificate is damaged"
chmod 644 listener.key
alert_says ConclaveGatewayUnsafe 'Gateway first .*tls_key_readable'
chmod 600 listener.key
mv listener.crt good.crt
alert_says ConclaveGatewayFileUnusable 'Gateway first .*tls_files'
mv good.crt listener.crt
is_quiet

headline "a renewal leaves a wrong file for a node"
cp keys/node-1/node.pem good.pem
install_file keys/node-2/node.pem keys/node-1/node.pem
alert_says ConclaveCertificateUnusable 'Node 1 cannot use .*Its log says'
logs 1 "is not this node's"
check_says 'Node 1 cannot use its file'

headline "... and then one from another authority"
conclave cluster new --id 0xc0c1 --nodes 1@127.0.0.1:1 --dir other > /dev/null 2>&1
install_file other/node-1/node.pem keys/node-1/node.pem
alert_says ConclaveOtherAuthority 'Node 1 and other nodes'
eventually "node 1 to be not ready" ends_with 0 '^problem other_authority' fetch 1 /readyz
install_file good.pem keys/node-1/node.pem
is_quiet

headline "a node is killed"
follower=$(a_follower)
cluster_kill "$follower"
alert_says ConclaveMemberDown "Node $follower does not answer.*Start the node"
any_logs "node $follower has not answered for 5 s"

headline "it comes back with a clock that is two hours ahead"
ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 CLOCK_AHEAD_S=7200 LD_PRELOAD=$BIN/tests/gateway/trial/libwrong_clock.so \
    cluster_start "$follower"
alert_says ConclaveClockDiffers "clock of node $follower differs.*conclave status --check"
check_says "clock of node $follower is 2.0 h ahead"
restart "$follower"
is_quiet

headline "the majority is cut off"
block udp dport "{ $(endpoint 2 | cut -d: -f2), $(endpoint 3 | cut -d: -f2) }"
alert_says ConclaveNoLeader "$(status_address 1) knows no leader.*more than half reach each other"
unblock
is_quiet

headline "a disk is full"
fill_disk 3
put_values 4000 > /dev/null
alert_says ConclaveDiskFull 'disk of node 3 is full.*log says how much'
logs 3 'Free at least [0-9]* MiB'
rm data3/filler
is_quiet
users_end
