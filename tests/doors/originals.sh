# Real servers in Conclave's place. servers.sh sources it, and describes its functions.
# shellcheck shell=bash
#
# Each host has a member of etcd, which is both its node and its gateway. Host 1 also has the only Redis, which syncs each
# write, and shares the fate of gateway 1. Clocks are right, nobody is far away, and clients need no certificate.
# shellcheck disable=SC2034 # for servers.sh
ETCD_ADDRESSES=("$(host_address 1):2379" "$(host_address 2):2379" "$(host_address 3):2379")
REDIS_ADDRESSES=("$(host_address 1):6379" "$(host_address 1):6379" "$(host_address 1):6379")

peer_url() { echo "http://$(host_address "$1"):2380"; }

servers_set_up() {
    local name
    [ -x "$CACHE/bin/etcd" ] || skip "etcd is not installed; tests/clients/install go does that"
    command -v redis-check-rdb > /dev/null || skip "redis-tools is not installed"
    ln -s "$(command -v redis-check-rdb)" redis-server # the same program, which acts according to its name
    for name in etcd1 etcd2 etcd3 redis; do process_start $name; done
}

processes_of() { if [ "$1 $2" = 'gateway 1' ]; then echo etcd1 redis; else echo "etcd$2"; fi; }

process_start() {
    local number=${1#etcd} listener=keys/gateway-1/listener.pem
    if [ "$1" = redis ]; then
        host_start 1 redis ./redis-server --port 0 --tls-port 6379 --tls-cert-file $listener --tls-key-file $listener \
            --tls-auth-clients no --protected-mode no --save '' --appendonly yes --appendfsync always >> "$RECORDS/redis.log"
        return
    fi
    listener=keys/gateway-$number/listener.pem
    host_start "$number" "$1" "$CACHE/bin/etcd" --name "$1" --log-level warn --quota-backend-bytes $((8 << 30)) \
        --cert-file "$listener" --key-file "$listener" \
        --listen-client-urls "https://${ETCD_ADDRESSES[number - 1]}" --advertise-client-urls "https://${ETCD_ADDRESSES[number - 1]}" \
        --listen-peer-urls "$(peer_url "$number")" --initial-advertise-peer-urls "$(peer_url "$number")" \
        --initial-cluster "etcd1=$(peer_url 1),etcd2=$(peer_url 2),etcd3=$(peer_url 3)"
}

node_cut() {
    local host
    network_drop "$1" 'tcp sport 2380' 'tcp dport 2380'
    for host in 1 2 3; do network_drop $host "ip saddr $(host_address "$1") tcp "{s,d}"port 2380"; done
}
gateway_cut() { node_cut "$1"; }

node_role() {
    curl --silent --max-time 1 --cacert app/ca.crt --data '{}' "https://${ETCD_ADDRESSES[$1 - 1]}/v3/maintenance/status" |
        jq -r 'select(.header) | if .leader == .header.member_id then "leader" else "follower" end' || true
}
