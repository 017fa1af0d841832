# Functions for the tests with ZooKeeper's clients; sourced by each of them.
# shellcheck shell=bash
#
# Each test has three nodes in a network namespace of its own. Gateway N has the port 2180 + N, and 2280 + N with TLS.
# With CLIENTS_SERVER=zookeeper a real ZooKeeper takes the place of the nodes, and relays take that of the gateways.
# That shows whether a failure is the test's own fault.
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

HERE=$PWD/tests/gateway/clients/zookeeper
JAVA=(java -Xmx300m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData
    -Dorg.slf4j.simpleLogger.defaultLogLevel=warn)

uses_zookeeper() { [ "${CLIENTS_SERVER:-}" = zookeeper ]; }
needs_jars() { # LIBRARY
    needs_programs java javac
    [ -f "$CACHE/$1/pom.xml" ] || skip "$1 is not installed; ./scripts/test --step clients tries to install it"
}

# Starts no gateway. $CLUSTER_DIR/app gets the files of a client for TLS.
zookeeper_begin() { # BUILD
    needs_root "ports that no other server has"
    if uses_zookeeper; then cluster_test_prepare "$1" udp; else cluster_test_begin "$1" udp; fi
    export BIN CLUSTER_DIR
    (
        cd "$CLUSTER_DIR" || exit
        conclave cluster new --nodes "1@$(endpoint 1)" --gateways 1@127.0.0.1 --names localhost --dir keys
        conclave credentials new app --split --authority keys/authority
    ) > /dev/null
    # The namespace has no name server, and Java asks for the machine's own name.
    echo "127.0.0.1 localhost $HOSTNAME" > "$CLUSTER_DIR/hosts"
    JAVA+=("-Djdk.net.hosts.file=$CLUSTER_DIR/hosts")
    ! uses_zookeeper || real_server_start
}

# It has the settings that gateway.sh gives to a gateway.
real_server_start() {
    local keys=$CLUSTER_DIR/keys/gateway-1
    needs_jars zookeeper
    ZOOKEEPER_SETTINGS="secureClientPort=4281
serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
ssl.keyStore.location=$keys/listener.pem
ssl.trustStore.location=$keys/clients.crt
ssl.trustStore.type=PEM" "$HERE/server.sh" 4181 "$CLUSTER_DIR/zookeeper" "${JAVA[-1]}" -Dfile.encoding=UTF-8 \
        -Dznode.container.checkIntervalMs=1000 \
        -Dzookeeper.DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU= \
        > "$CLUSTER_DIR/zookeeper.log" 2>&1 &
    eventually "ZooKeeper to start" is_healthy 127.0.0.1:4181
}

# The rest replaces the functions for etcd's clients.
gateway_address() { echo "127.0.0.1:$((2180 + $1))"; } # NUMBER

is_healthy() { # HOST:PORT
    (exec 3<> "/dev/tcp/${1/://}" && echo -n srvr >&3 && timeout 5 grep -q '^Mode: ' <&3) 2> /dev/null
}

clients_gateway_start() { # NUMBER
    gateway_spawn "$1" "$HERE/gateway.sh" "$1"
    gateway_await_health "$1"
}

clients_begin() { # BUILD
    zookeeper_begin "$1"
    clients_gateway_start 1
}
