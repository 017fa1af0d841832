# Real servers in Conclave's place. servers.sh sources it, and describes its functions.
# shellcheck shell=bash
#
# Each host has a member of etcd and one of ZooKeeper. Together they are both its node and its gateway, and the node's role is
# that in etcd. Host 1 also has the only Redis, which syncs each write, and shares the fate of gateway 1. Clocks are right,
# nobody is far away, and clients need no certificate.
# shellcheck disable=SC2034 # for servers.sh
ETCD_ADDRESSES=("$(host_address 1):2379" "$(host_address 2):2379" "$(host_address 3):2379")
REDIS_ADDRESSES=("$(host_address 1):6379" "$(host_address 1):6379" "$(host_address 1):6379")
ZOOKEEPER_ADDRESSES=("${ETCD_ADDRESSES[@]/:2379/:2181}")
CONSUL_ADDRESSES=('' '' '') # its doors stay closed
PEER_PORTS='{ 2380, 2888, 3888 }'

peer_url() { echo "http://$(host_address "$1"):2380"; }

servers_set_up() {
    local name
    [ -x "$CACHE/bin/etcd" ] || skip "etcd is not installed; tests/clients/install go does that"
    command -v redis-check-rdb > /dev/null || skip "redis-tools is not installed"
    [ -f "$CACHE/zookeeper/pom.xml" ] || skip "ZooKeeper is not installed; tests/clients/install zookeeper does that"
    ln -s "$(command -v redis-check-rdb)" redis-server # the same program, which acts according to its name
    for name in etcd{1,2,3} zookeeper{1,2,3} redis; do process_start "$name"; done
}

processes_of() {
    echo "etcd$2 zookeeper$2"
    [ "$1 $2" != 'gateway 1' ] || echo redis
}

# A member that is cut off serves on for syncLimit ticks. That must be less than a third of a session's timeout.
zookeeper_start() { # NUMBER
    local folder=$PWD/zookeeper$1 host
    mkdir -p "$folder"
    echo "$1" > "$folder/myid"
    {
        printf '%s\n' "dataDir=$folder" secureClientPort=2181 tickTime=250 initLimit=40 syncLimit=4 maxSessionTimeout=40000 \
            serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory admin.enableServer=false \
            "ssl.keyStore.location=keys/gateway-$1/listener.pem" ssl.clientAuth=none
        for host in 1 2 3; do echo "server.$host=$(host_address $host):2888:3888"; done
    } > "$folder/zoo.cfg"
    host_start "$1" "zookeeper$1" java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData \
        -Dorg.slf4j.simpleLogger.defaultLogLevel=warn --class-path "$CACHE/zookeeper/*" \
        org.apache.zookeeper.server.quorum.QuorumPeerMain "$folder/zoo.cfg"
}

process_start() {
    local number=${1#etcd} listener=keys/gateway-1/listener.pem
    [[ $1 != zookeeper* ]] || { zookeeper_start "${1#zookeeper}" && return; }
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
    network_drop "$1" "tcp "{s,d}"port $PEER_PORTS"
    for host in 1 2 3; do network_drop $host "ip saddr $(host_address "$1") tcp "{s,d}"port $PEER_PORTS"; done
}
gateway_cut() { node_cut "$1"; }

etcd_ask() { # NUMBER METHOD JSON
    curl --silent --max-time 1 --cacert app/ca.crt --data "$3" "https://${ETCD_ADDRESSES[$1 - 1]}/v3/maintenance/$2"
}

etcd_step_down() { # NUMBER
    [ "$(node_role "$1")" = follower ] && return
    etcd_ask "$1" transfer-leadership "$(etcd_ask $(($1 % 3 + 1)) status '{}' | jq '{targetID: .header.member_id}')" > /dev/null
    return 1
}

# A leader of etcd that has stood still can revoke leases that its successor has renewed:
# https://github.com/etcd-io/etcd/issues/15247
process_prepare_pause() {
    [[ $1 != etcd* ]] || eventually "$1 to follow" etcd_step_down "${1#etcd}"
}

node_role() {
    etcd_ask "$1" status '{}' |
        jq -r 'select(.header) | if .leader == .header.member_id then "leader" else "follower" end' || true
}
