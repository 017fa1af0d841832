#!/usr/bin/env bash
# Follows the upgrade steps of CHANGELOG.md under load, with a cluster and a gateway beyond loopback, and goes back. Each
# node and the gateway first skip their step: they must refuse to start, name the step, and change nothing. Going back is
# possible until the last node has been upgraded, and afterwards if the level is held. No lock or write may be lost.
#
#   tests/upgrade/steps.sh BUILD open|secure
# shellcheck disable=SC2034 # read by cluster_init
CLUSTER_HOST=10.79.0.1
. "$(dirname "$0")/lib.sh"
needs_gateways "$1"
ip address add $CLUSTER_HOST/32 dev lo
upgrade_prepare "$1" gateway/program/conclave-gateway tests/cluster/canary
KIND=$2 GATEWAY=$CLUSTER_DIR/gateway.ini GATEWAY_STEP='open = on'
printf '%b\n' "[cluster]\nendpoints = $ENDPOINTS\ntimeout = 60s" "[mirror]\ndata_dir = $CLUSTER_DIR/mirror" \
    "[etcd]\nlisten = 127.0.0.1:2379" "[redis]\nlisten = $CLUSTER_HOST:6379" > "$GATEWAY"

# The files say only what the released manual asks for. The secure cluster also has users with passwords.
case $KIND in
open) NODE_STEP='open = on' ;;
secure)
    NODE_STEP='pre_shared = on'
    cluster_secure "$OLD"
    for node in 1 2 3; do sed -i "s|^data_dir = .*|data_dir = $CLUSTER_DIR/data$node|" "$(cluster_config_file $node)"; done
    old_conclave credentials new admin --pre-shared --authority "$CLUSTER_DIR/keys/authority" --out "$CLUSTER_DIR/password" &> /dev/null
    printf '%b\n' "[security]\ncredentials = $CONCLAVE_CREDENTIALS\nwithout_tls = on" "[users]\nidentity = gateway" >> "$GATEWAY"
    ;;
*) die "the variant is open or secure, not '$KIND'" ;;
esac
for node in 1 2 3; do sed -i -E '/^(bootstrap|open|pre_shared) =/d' "$(cluster_config_file $node)"; done
for step in "$NODE_STEP" "$GATEWAY_STEP"; do
    sed '/^## 0\.8\.0/q' CHANGELOG.md | grep -F "$step" > /dev/null || die "the changelog lacks the step '$step'"
done

# ---------------------------------------------------------------- steps

refuses() { # PATTERN DIRECTORY COMMAND...
    local before
    before=$(bytes_of "$2")
    ends_with 2 "$1" timeout "$CLUSTER_PATIENCE" "${@:3}" || die "${*:3} does not refuse with '$1': $(cat "$CLUSTER_DIR/said")"
    equal "$(bytes_of "$2")" "$before" "the files in $2 after a refusal"
}
take_step() { # PROGRAM FILE DIRECTORY LINE
    ends_with 2 "$4" "$NEW/$1" --config "$2" --check || die "--check does not name '$4': $(cat "$CLUSTER_DIR/said")"
    refuses "$4" "$3" "$NEW/$1" --config "$2"
    printf '[security]\n%s\n' "$4" >> "$2"
}
undo_step() { # PROGRAM FILE DIRECTORY LINE
    [ "$4" != 'open = on' ] || refuses '\[security\] open' "$3" "$OLD/$1" --config "$2"
    sed -i "/^$4\$/d" "$2"
}
at_node() { "$2" dataplane/conclaved "$(cluster_config_file "$1")" "$(data_dir "$1")" "$NODE_STEP"; } # NODE FUNCTION

# As after a template that has lost the section. The advice must not be to open this data.
refuses_without_security() { # NODE
    local file
    file=$(cluster_config_file "$1")
    grep -vE '^(credentials|secret|administrators|pre_shared) =' "$file" > "$file.lost"
    refuses 'data of a secure node' "$(data_dir "$1")" "$NEW/dataplane/conclaved" --config "$file.lost"
}
upgrade_node() { # NODE
    cluster_stop "$1"
    [ "$KIND" = open ] || refuses_without_security "$1"
    at_node "$1" take_step
    cluster_start "$1"
    wait_caught_up "$1"
    load_goes_on
}
downgrade_node() { # NODE
    cluster_stop "$1"
    at_node "$1" undo_step
    old_start "$1"
    wait_caught_up "$1"
    load_goes_on
}
replace_gateway() { # BUILD FUNCTION
    gateway_stop 1
    "$2" gateway/program/conclave-gateway "$GATEWAY" "$CLUSTER_DIR/mirror" "$GATEWAY_STEP"
    BIN=$1 gateway_start 1 --config "$GATEWAY"
    load_goes_on
}

# ---------------------------------------------------------------- the load

redis() { redis-cli -h $CLUSTER_HOST "$@" 2>&1; }
keep_writing() { # prints the keys whose writes were acknowledged
    local number=0
    until [ -e "$CLUSTER_DIR/enough" ]; do
        number=$((number + 1))
        [ "$(redis SET "load/$number" x)" != OK ] || echo "load/$number"
        sleep 0.05
    done
}
load_goes_on() {
    local file
    for file in "$CLUSTER_DIR"/{acknowledged,native.sums}; do
        eventually "more writes in $file" has_grown "$file" "$(size_of "$file")"
    done
}
load_start() {
    canaries_add "$OLD" native
    CONCLAVE_CREDENTIALS=$([ "$KIND" = open ] || echo "$CLUSTER_DIR/password") holder_start "$OLD" printer 45
    eventually "Redis' lock" output_matches OK redis SET held me NX PX 3600000
    keep_writing > "$CLUSTER_DIR/acknowledged" &
    BACKGROUND+=($!)
}
load_end() {
    touch "$CLUSTER_DIR/enough"
    wait "${BACKGROUND[0]}"
    prints '' comm -23 <(sort "$CLUSTER_DIR/acknowledged") <(redis KEYS 'load/*' | sort)
    prints me redis GET held
    holder_stop printer
    canaries_stop
}

old_start 1 2 3
cluster_wait_leader
BIN=$OLD gateway_start 1 --config "$GATEWAY"
load_start

say "two of three nodes are upgraded without a hold, and go back"
for node in 1 2; do upgrade_node $node; done
many_operations "$NEW" there
for node in 2 1; do downgrade_node $node; done
many_operations "$OLD" back
compare_states

say "all nodes and the gateway are upgraded with the level held"
for node in 1 2 3; do
    expect 0 conclave upgrade hold "$(data_dir $node)"
    upgrade_node $node
done
replace_gateway "$NEW" take_step
many_operations "$NEW" held
[ "$KIND" = open ] || for node in 1 2 3; do expect 0 as password holders printer -e "$(endpoint $node)"; done
expect 0 conclave snapshot save "$CLUSTER_DIR/backup"
! level_has_risen || die "the level has risen although it is held: $(levels)"

say "the gateway goes back, and after a crash so do all nodes"
replace_gateway "$OLD" undo_step
cluster_kill 1 2 3
for node in 1 2 3; do at_node $node undo_step; done
old_start 1 2 3
cluster_wait_leader
load_goes_on
load_end
gateways_stop
states_equal

say "the released command restores the backup of the new nodes"
cluster_stop 1
rm -r "$(data_dir 1)"
expect 0 old_conclave snapshot restore "$CLUSTER_DIR/backup" --config "$(cluster_config_file 1)"
cluster_test_end
