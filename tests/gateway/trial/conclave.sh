# Three secure nodes and three gateways, as `conclave cluster new` sets them up. servers.sh sources it.
# In the Byzantine mode, a fourth node tells the $LIES. The faults strike only the others.
# shellcheck shell=bash
# shellcheck disable=SC2034 # for servers.sh
ETCD_ADDRESSES=("$(host_address 1):2379" "$(host_address 2):2379" "$(host_address 3):2379")
REDIS_ADDRESSES=("${ETCD_ADDRESSES[@]/:2379/:6379}")
ZOOKEEPER_ADDRESSES=("${ETCD_ADDRESSES[@]/:2379/:2181}")
CONSUL_ADDRESSES=("${ETCD_ADDRESSES[@]/:2379/:8501}")
CLOCKS_AHEAD_S=(-10 0 10)

gateway_program() { echo "${GATEWAY_BUILDS[$1 - 1]}/gateway/program/conclave-gateway"; } # NUMBER

configure_gateway() { # NUMBER
    local file=keys/gateway-$1/gateway.ini
    sed -i "s|^data_dir = .*|data_dir = $CLUSTER_DIR/mirror$1|" "$file"
    printf '[zookeeper]\nlisten = %s\n' "${ZOOKEEPER_ADDRESSES[$1 - 1]}" >> "$file"
    printf '[consul]\nlisten = %s\nmin_ttl = 1s\n' "${CONSUL_ADDRESSES[$1 - 1]}" >> "$file"
}

# The keys below value/ are for large reads.
wrap_history() { # MIB
    local first
    first=$(conclave put first 1 -w json | jq .revision)
    put_values $(($1 * 256)) > /dev/null
    head -c 1M /dev/urandom > filler
    for _ in $(seq "$1"); do conclave put filler @filler > /dev/null; done
    eventually "the history to wrap" ends_with 12 '' conclave watch first --from "$first" --count 1
}

servers_set_up() { # HISTORY-MIB NODES-BUILD GATEWAYS-BUILD...
    local number
    CLUSTER_PROGRAM=$2/dataplane/conclaved GATEWAY_BUILDS=("${@:3}")
    for number in "${ALL_NODES[@]}"; do
        set_key "$number" history "$1MiB"
        sed -i "/^keys = /d; /^\[limits\]/a keys = $(($1 * 256 + 8192))" "keys/node-$number/node.ini"
        ln -s "$RECORDS/node$number.log" .
    done
    for number in 1 2 3; do configure_gateway $number; done
    cluster_start 1 2 3
    ! in_bft || CLUSTER_PROGRAM=$2/tests/adversary/lying_conclaved cluster_start 4
    {
        conclave role set mirror read: write:consul/
        conclave identity set conclave://gateway mirror
        conclave role set app read,write,lock:
        conclave identity set app app
    } > /dev/null
    conclave put canary canary-1 > /dev/null
    wrap_history "$1"
    for number in 1 2 3; do process_start gateway$number; done
}

process_start() { # NODE|gatewayNUMBER
    local number=${1#gateway}
    [ "$1" != "$number" ] || { cluster_start "$1" && return; }
    CLOCK_JUMP_S=3600 CLOCK_JUMPS_WHILE=$CLUSTER_DIR/jump$number with_clock "${CLOCKS_AHEAD_S[number - 1]}" host_start "$number" "$1" \
        "$(gateway_program "$number")" --config "keys/gateway-$number/gateway.ini"
}

# Clients and gateways still reach the node.
node_cut() { # NUMBER
    local port
    port=$(endpoint "$1" | cut -d : -f 2)
    network_drop nodes "ip saddr $NODES_HOST udp sport $port udp dport { ${ENDPOINTS//$NODES_HOST:/} }" \
        "ip saddr $NODES_HOST udp dport $port udp sport { ${ENDPOINTS//$NODES_HOST:/} }"
}

# The native clients of its host are cut off too.
gateway_cut() { # NUMBER
    network_drop nodes "ip saddr { 10.78.0.$1, 10.78.1.$1 } ip daddr $NODES_HOST"
    network_drop "$1" "ip saddr $NODES_HOST"
}

# Prints nothing if the node does not answer.
node_role() { CONCLAVE_ENDPOINTS=$(endpoint "$1") status_fields node role | awk -v node="$1" '$1 == node { print $2 }'; }
