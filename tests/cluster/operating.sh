#!/usr/bin/env bash
# Runs every command of one page in docs/operating on a cluster of three nodes. Each must succeed, and afterwards the
# cluster must work and have its data. On the pages about security, a client works during all restarts, and must
# keep its lease and its watch. The pages about roles, revoking, rotating and the users of gateways begin with the cluster that
# security.md sets up. During the rotations, gateways run as gateway.md installs them, and must serve after each command.
# The first cluster gets a new authority under load.
#
#   tests/cluster/operating.sh BUILD PAGE
# shellcheck disable=SC2034,SC2317 # cluster_config reads the variables, and the page calls the functions
CLUSTER_SEGMENT=4MiB CLUSTER_LOG=1MiB
. "$(dirname "$0")/../harness/lib.sh"
[[ ! $2 =~ ^(rotating|gateway-users|first-cluster)$ ]] || needs_gateways "$1"
cluster_test_prepare "$1" udp
STATUS_TIMEOUT=10 # the pages ask only once
page=$PWD/docs/operating/$2.md
. tests/harness/manual.sh

etcdctl() { long_timeout_etcdctl "$@"; }
apt-get() { mkdir -p "$CLUSTER_DIR/host$HOST"; } # install -y PACKAGE
chgrp() { command chgrp "$(id -g)" "${@:2}"; }
chown() { command chown "$(id -u)" "${@:2}"; }
start_canary() {
    conclave put before 1 > /dev/null
    "$BIN/tests/cluster/canary" "$CONCLAVE_ENDPOINTS" canary > "$CLUSTER_DIR/canary.out" 2> "$CLUSTER_DIR/canary.log" &
    LEDGER=$!
    eventually "the canary" [ -s "$CLUSTER_DIR/canary.out" ]
}
systemctl() { # ACTION conclave
    [ "${*: -1}" != conclave-gateway ] || { CONCLAVE_KEY_ACCESS=group gateway_start "$HOST" --config "host$HOST/gateway.ini" && return; }
    [[ $1 != restart || $page != */open-to-secure.md || -n $LEDGER ]] || start_canary
    [ "$1" = start ] || cluster_stop "$HOST"
    [ "$1" != stop ] || return 0
    cluster_start "$HOST"
    await_host
}
members_work() { conclave member list -w json | json_is '.members | length == 3 and all(.role == "voter" and (.state == "works" or .state == "leads"))'; }

nodes_line="1@${net}1:7100, 2@${net}2:7100, 3@${net}3:7100"
for host in 1 2 3 4 5 6; do
    mkdir "$CLUSTER_DIR/host$host"
    [ $host -le 3 ] || nodes_line+=", $host@$net$host:7100"
    cluster_config $host "$nodes_line" | sed "s|^data_dir = .*|data_dir = $CLUSTER_DIR/host$host/data|" > "$(cluster_config_file $host)"
done
CONCLAVE_ENDPOINTS=${net}1:7100,${net}2:7100,${net}3:7100
if [[ ! $2 =~ ^(rotating|roles|revoking|gateway-users|first-cluster)$ ]]; then # the first of these pages begins without a cluster
    cluster_start 1 2 3
    conclave put before 1 > /dev/null
    eventually "all nodes to have the same log" logs_are_equal
fi

allow_late_nodes() { # these commands fail while a node is late
    sed -E 's/^conclave member (remove|lead) /change_members &/
        s/^conclave status --check$/eventually "a healthy cluster" &/'
}
is_steady() { local first; first=$("$@") && [[ $first == [0-9]* && $first = "$("$@")" ]]; } # COMMAND...
add_secret() { # as gateway-users.md says
    conclave credentials secret cluster/authority/cluster.secret > /dev/null
    for node in cluster/node-*; do cp -p cluster/authority/cluster.secret "$node"; done
    sed -i 's/^pre_shared = off/secret = cluster.secret\npre_shared = on/' cluster/node-*/node.ini
}
gateways_serve() { for host in 11 12; do eventually "gateway $host to serve" gateway_serves "$net$host" shop; done; }
add_gateways() {
    commands_below gateway 'Make the files'
    echo 'for file in cluster/gateway-*/gateway.ini; do gateway_set_long_timeout $file; done'
    [ "$1" = certificates ] || echo "sed -i '\$a client_certificates = optional' cluster/gateway-*/gateway.ini"
    commands_below gateway 'Install the gateways' | sed 's/|| echo/|| die/'
}
# Until the file `enough` exists. A connection for each write, and a client's files as a step has left them.
load_start() { # HOST
    while [ ! -e enough ]; do gateway_serves "$1" "$(readlink in-use)" && echo || exit 1; sleep 0.1; done >> "load$1" &
    LOAD+=($!)
}
load_goes_on() {
    local file
    for file in load"$net"*; do eventually "the clients of $file" load_has_passed "$file" $(($(wc -l < "$file") + 1)); done
}
load_has_passed() { # FILE ROUNDS
    for pid in "${LOAD[@]}"; do kill -0 "$pid" || die "a client of a gateway has failed"; done
    [ "$(wc -l < "$1")" -gt "$2" ]
}
give_to_clients() { cp -r shop "shop$1" && ln -s "shop$1" next && mv -T next in-use; } # STEP
rotation_under_load() {
    echo 'start_canary; give_to_clients 0; touch load${net}{1,2}'
    echo 'load_start ${net}1; load_start ${net}2; load_goes_on'
    commands_of < docs/operating/rotating.md | sed -n '/^hand_out()/,/^}/p; s/^clients=.*/clients=shop/p
        s/^conclave cluster rotate \(.\) .*/& || die "step \1"; give_to_clients \1; load_goes_on/p'
    echo 'touch enough; for pid in "${LOAD[@]}"; do wait $pid || die "a client of a gateway has failed"; done'
    echo 'cp shop4/ca.crt shop0; ! gateway_serves "${net}1" shop0 || die "the old certificate is still good"'
}
{
    [[ $2 != roles && $2 != revoking ]] || { first_commands_of security && echo start_canary; }
    [ "$2" != revoking ] || first_commands_of roles
    [ "$2" != backup ] || commands_of < docs/reference/backups.md
    if [ "$2" = gateway-users ]; then # for its passwords
        first_commands_of security | sed '/cluster new/a add_secret'
        echo start_canary
        add_gateways passwords
        commands_of < "$page" | sed 's/^.*redis-cli .*/& | grep -xE "OK|me"/'
    elif [ "$2" = first-cluster ]; then
        count=$(commands_of < "$page" | grep -vE '^(for .*; do|done)$' | sed -E 's/(&&|[;|]) /\n/g' | wc -l)
        [ "$count" -le 16 ] && ! commands_of < "$page" | grep -q openssl || die "the whole set-up takes $count commands, or one is openssl"
        commands_of < "$page" | sed '/scripts.package/d; /cluster new/a for file in cluster/gateway-*/gateway.ini; do gateway_set_long_timeout $file; done'
        rotation_under_load
    elif [ "$2" = rotating ]; then
        commands_of < docs/operating/security.md | sed 's/^conclave role set billing/start_canary; &/; /^conclave cluster new/a add_secret'
        add_gateways certificates
        commands_below gateway-users Certificates
        echo 'cp -r shop former'
        commands_of < "$page" | sed 's/ && \(hand_out .*\)/; gateways_serve; \1; gateways_serve/'
        echo 'gateways_serve; cp shop/ca.crt former; ! gateway_serves "${net}11" former || die "the old certificate is still good"'
    elif [ "$2" = open-to-secure ]; then
        commands_of < "$page" | sed 's/.*security.unsealed.*/unsealed() { &; }; eventually "a steady count" is_steady unsealed/'
    else
        commands_of < "$page"
    fi
} | sed "s/10\.0\.0\./$net/g" | allow_late_nodes > "$CLUSTER_DIR/commands"
cd "$CLUSTER_DIR" || exit
# shellcheck disable=SC1091
. ./commands

[[ -n $LEDGER || ! $2 =~ ^(rotating|roles|revoking|gateway-users|first-cluster|open-to-secure)$ ]] || die "no canary has run"
[ -z "$LEDGER" ] || { kill -TERM "$LEDGER" && wait "$LEDGER" && cat canary.log; } || die "the canary: $(cat canary.log)"
[ "$(conclave get before)" = 1 ] || die "the key is lost"
eventually "three voters that work" members_work
healthy() { conclave status --check -e "$(conclave member list -w json | jq -r '[.members[].address] | join(",")')" > /dev/null 2>&1; }
[ "$2" != members ] || eventually "status --check to pass without a restart" healthy
gateways_stop
cluster_test_end
