#!/usr/bin/env bash
# A Kubernetes control plane on three nodes and two gateways. While its controllers work, the leader and a gateway
# are killed.
#
#   kubernetes.sh BUILD
. "$(dirname "$0")/lib.sh"
. tests/gateway/clients/lib_kubernetes.sh

GATEWAYS="http://$(gateway_address 1),http://$(gateway_address 2)"

control_plane_start() {
    kubernetes_prepare
    api_server_start "$GATEWAYS"
    kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 \
        --service-account-private-key-file "$CLUSTER_DIR/accounts.key" > "$CLUSTER_DIR/controllers.log" 2>&1 &
    CONTROLLERS=$!
}

pods_are() { # TEST NUMBER, as for `test`
    sleep 0.5
    k get pods --output name --chunk-size 7 && test "$(wc -l < "$CLUSTER_DIR/said")" "$@"
}

# scale FROM TO GATEWAY: kills the leader and this gateway as soon as the controllers have begun.
scale() {
    local leader=''
    uses_etcd || leader=$(a_leader)
    expect 0 kubectl scale deployment web --replicas "$2"
    eventually "the controllers to begin" pods_are -ne "$1"
    gateway_kill "$3"
    cluster_kill $leader
    say "killed the leader and gateway $3 at $(wc -l < "$CLUSTER_DIR/said") pods, on the way from $1 to $2"
    eventually "$2 pods" pods_are -eq "$2"
    cluster_start $leader
    clients_gateway_start "$3"
}

needs_programs kube-apiserver kube-controller-manager kubectl
export CLUSTER_PATIENCE=240 CLUSTER_PROFILE=default TEST_DURABILITY=disk
clients_begin "$1"
clients_gateway_start 2
control_plane_start
expect 0 kubectl create namespace shop
expect 0 kubectl create deployment web --image none --replicas 0

# Its key has more than 255 bytes, and its value 900 KB.
large=$(printf 'large%0248d' 0)
head -c 675000 /dev/urandom | base64 -w 0 > "$CLUSTER_DIR/large"
expect 0 kubectl create configmap "$large" --from-file "text=$CLUSTER_DIR/large"

scale 0 120 1
scale 120 5 2
kill -0 $CONTROLLERS || die "the controller manager has lost its leadership"

kill_process $CONTROLLERS # it would end by itself without an API server
kill_process "$API_SERVER"
api_server_start "$GATEWAYS"
expect 0 kubectl get configmap "$large" --output 'jsonpath={.data.text}'
cmp "$CLUSTER_DIR/said" "$CLUSTER_DIR/large" || die "the large object has changed"
pods_are -eq 5 || die "the new API server does not have 5 pods"
kill_process "$API_SERVER"
cluster_test_end
