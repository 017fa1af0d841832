#!/usr/bin/env bash
# Becomes a gateway of the test that lib.sh has begun, or a relay to its real ZooKeeper.
#
#   gateway.sh NUMBER
set -euo pipefail
port=$((2180 + $1)) tls_port=$((2280 + $1))
exec >> "$CLUSTER_DIR/gateway$1.log" 2>&1

[ "${CLIENTS_SERVER:-}" != zookeeper ] || exec python3 "$(dirname "$0")/../relay.py" $port:4181 $tls_port:4281

# kazoo's tests expect this super user. The password is "test".
cat > "$CLUSTER_DIR/gateway$1.ini" << END
[cluster]
endpoints = $CONCLAVE_ENDPOINTS

[etcd]
listen = off

[zookeeper]
listen = zk://127.0.0.1:$port, zks://127.0.0.1:$tls_port
container_check = 1s
super_user = digest:super:D/InIHSb7yEEbrWz8b9l71RjZJU=

[tls]
certificate = keys/gateway-1/listener.pem
key = keys/gateway-1/listener.pem
client_authority = keys/gateway-1/clients.crt
END
exec "$BIN/gateway/program/conclave-gateway" --config "$CLUSTER_DIR/gateway$1.ini"
