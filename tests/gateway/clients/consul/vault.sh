#!/usr/bin/env bash
# Two Vault servers keep their data and their leader's lock in three nodes, each through a gateway of its own.
# The active server is killed, and later loses its session. The leader and a gateway are killed too: while all is
# well, and during the failover. A gateway returns at once, because Vault knows only one address.
#
#   vault.sh BUILD
. "$(dirname "$0")/lib.sh"

declare -A VAULT_PID
TOKEN='' SECRETS=0

vault_address() { echo "127.0.0.1:82${1}0"; } # SERVER
api() { # SERVER PATH [OPTION of curl...]
    curl --silent --fail --max-time 60 -H "X-Vault-Token: $TOKEN" "http://$(vault_address "$1")/v1/$2" "${@:3}"
}
answers() { api "$@" > /dev/null || { sleep 0.5 && false; }; } # as for api
is_active() { answers "$1" sys/health; } # SERVER
is_not_active() { ! is_active "$1"; }
follows() { is_not_active "$1" && [[ $(api "$1" sys/leader) == *"$(vault_address "$2")"* ]]; } # SERVER LEADER
lock_holder() { curl --silent --fail "http://$CONSUL_HTTP_ADDR/v1/kv/vault/core/lock" | jq -r '.[0].Session'; }

vault_start() { # SERVER
    cat > "$CLUSTER_DIR/vault$1.hcl" << END
storage "consul" { address = "$(gateway_address "$1")", session_ttl = "10s", disable_registration = "true" }
listener "tcp" { address = "$(vault_address "$1")", tls_disable = true }
api_addr = "http://$(vault_address "$1")"
disable_mlock = true
END
    HOME=$CLUSTER_DIR DBUS_SESSION_BUS_ADDRESS=disabled: vault server -config "$CLUSTER_DIR/vault$1.hcl" \
        >> "$CLUSTER_DIR/vault$1.log" 2>&1 &
    VAULT_PID[$1]=$!
    eventually "server $1 to start" answers "$1" sys/seal-status
}
unseal() { answers "$1" sys/unseal -d "{\"key\": \"$KEY\"}" || die "server $1 stays sealed"; } # SERVER

write_secrets() { # SERVER
    for _ in $(seq 20); do
        SECRETS=$((SECRETS + 1))
        answers "$1" trial/small/$SECRETS -d "{\"v\": $SECRETS}" || die "server $1 has refused a write"
    done
}
check_secrets() { # SERVER
    local number
    [ "$(api "$1" 'trial/small?list=true' | jq '.data.keys | length')" = $SECRETS ] || die "secrets are missing"
    for number in $(seq $SECRETS); do
        [[ $(api "$1" "trial/small/$number") == *"{\"v\":$number}"* ]] || die "secret $number has changed"
    done
    api "$1" trial/large | jq -c .data | cmp -s - "$CLUSTER_DIR/large" || die "the large secret has changed"
}

# Sets ACTIVE and STANDBY.
have_agreed() {
    for ACTIVE in 1 2; do
        STANDBY=$((3 - ACTIVE))
        if is_active $ACTIVE && follows $STANDBY $ACTIVE; then return 0; fi
    done
    return 1
}
settle() { eventually "an active server and its standby" have_agreed; }

# Kills the leader and this gateway, and starts them again.
disturb() { # GATEWAY
    local leader=()
    uses_consul || leader=("$(a_leader)")
    gateway_kill "$1"
    cluster_kill "${leader[@]}"
    say "killed the leader and gateway $1"
    clients_gateway_start "$1"
    cluster_start "${leader[@]}"
    uses_consul || wait_caught_up "${leader[0]}"
}

set_up() {
    vault_start 1
    vault_start 2
    api 1 sys/init -d '{"secret_shares": 1, "secret_threshold": 1}' > "$CLUSTER_DIR/init" || die "sys/init has failed"
    KEY=$(jq -r '.keys[0]' "$CLUSTER_DIR/init") TOKEN=$(jq -r .root_token "$CLUSTER_DIR/init")
    unseal 1
    unseal 2
    settle
    answers $ACTIVE sys/mounts/trial -d '{"type": "kv"}' || die "the mount has failed"
    head -c 225000 /dev/urandom | base64 -w 0 | jq -Rc '{v: .}' > "$CLUSTER_DIR/large"
    answers $ACTIVE trial/large -d "@$CLUSTER_DIR/large" || die "a secret of 300 KB is refused"
    write_secrets $ACTIVE
}

# The last renewal is about 5 s old at most. The session lasts twice its TTL, and a lock-delay of 15 s follows.
fail_over() {
    local killed=$SECONDS took
    kill_process "${VAULT_PID[$ACTIVE]}"
    disturb $STANDBY
    eventually "server $STANDBY to take over" is_active $STANDBY
    took=$((SECONDS - killed))
    [ $took -ge 28 ] || die "the standby took over after $took s, before the session and its lock-delay had ended"
    say "the standby has taken over after $took s"
    write_secrets $STANDBY
    vault_start $ACTIVE
    unseal $ACTIVE
    settle
}

# The holder must hear of it through its blocking query, before the lock-delay lets the other server in.
destroy_session() {
    curl --silent --fail -X PUT "http://$CONSUL_HTTP_ADDR/v1/session/destroy/$(lock_holder)" > /dev/null
    wait_for 12 "server $ACTIVE to notice the loss of its lock" is_not_active $ACTIVE
    say "the active server has noticed the end of its session"
    settle
}

lose_gateway_of_active() {
    disturb $ACTIVE
    eventually "a write" has_written
    settle
}
has_written() { have_agreed && answers $ACTIVE trial/probe -d '{"v": 1}'; }

needs_programs vault jq
export CLUSTER_PATIENCE=180 CLUSTER_PROFILE=default TEST_DURABILITY=disk
clients_begin "$1"
clients_gateway_start 2
set_up
for fault in fail_over destroy_session lose_gateway_of_active; do
    $fault
    write_secrets $ACTIVE
done
check_secrets $ACTIVE
say "all $((SECRETS + 1)) secrets have survived"
for server in 1 2; do kill_process "${VAULT_PID[$server]}"; done
cluster_test_end
