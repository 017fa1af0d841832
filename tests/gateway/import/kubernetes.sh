#!/usr/bin/env bash
# A Kubernetes API server with objects in a real etcd is stopped, its data is moved, and it goes on with Conclave.
#
#   kubernetes.sh BUILD
# shellcheck source=tests/gateway/import/lib.sh
. "$(dirname "$0")/lib.sh"
. tests/gateway/clients/lib_kubernetes.sh

objects() { kubectl get namespaces,configmaps,secrets,deployments,events,clusterroles --all-namespaces --output json; }
contents() { # without the server's own, which it writes at each start
    jq --sort-keys '.items[] | select(.metadata.namespace != "kube-system") | del(.metadata.resourceVersion)'
}
version() { kubectl get configmap settings --output 'jsonpath={.metadata.resourceVersion}'; }

needs_programs kube-apiserver kubectl
export CLUSTER_PATIENCE=240
cluster_begin "$1"
open_gateway_start 1
etcd_start 4379
kubernetes_prepare
api_server_start "http://$SOURCE"
expect 0 kubectl create namespace shop
expect 0 kubectl create deployment web --image none --replicas 3
expect 0 kubectl create secret generic password --from-literal word=secret
expect 0 kubectl create configmap settings --from-literal colour=blue
head -c 675000 /dev/urandom | base64 -w 0 > "$CLUSTER_DIR/large"
expect 0 kubectl create configmap "$(printf 'large%0248d' 0)" --from-file "text=$CLUSTER_DIR/large"
kubectl create --filename - > /dev/null <<< '{"apiVersion": "v1", "kind": "Event", "metadata": {"name": "opened"},
    "involvedObject": {"namespace": "shop"}}' # events have leases
kubectl get configmap settings --output json > "$CLUSTER_DIR/stale.json"
objects | contents > "$CLUSTER_DIR/before"
grep -q '"settings"' "$CLUSTER_DIR/before" || die "the objects were not listed"
remembered=$(version)
kill_process "$API_SERVER"

imports 0 "$SOURCE"
reports '.leases > 0'
say "$(jq -c '{keys, bytes, leases}' "$CLUSTER_DIR/report")"
sides_are_equal /registry/

api_server_start "http://$TARGET"
objects | contents | diff "$CLUSTER_DIR/before" - > "$CLUSTER_DIR/said" || die "the objects have changed"
[ "$(version)" -gt "$remembered" ] || die "the resourceVersion has gone back"
# Clients that have outlived the move are told to read again.
ends_with 1 Conflict kubectl replace --filename "$CLUSTER_DIR/stale.json" || die "a stale update is accepted"
ends_with 0 '"code":410' kubectl get --raw "/api/v1/configmaps?watch=1&timeoutSeconds=60&resourceVersion=$remembered" ||
    die "a watch from a revision of etcd does not end: $(cat "$CLUSTER_DIR/said")"
before_change=$(kubectl get --raw /api/v1/configmaps | jq -r .metadata.resourceVersion)
kubectl get --raw "/api/v1/namespaces/shop/configmaps?watch=1&resourceVersion=$before_change" > "$CLUSTER_DIR/watch" 2>&1 &
expect 0 kubectl patch configmap settings --patch '{"data": {"colour": "green"}}'
eventually "the watch to see the change" grep -qs green "$CLUSTER_DIR/watch"
expect 0 kubectl scale deployment web --replicas 5
expect 0 kubectl delete secret password
compaction() { new get compact_rev_key --print-value-only; }
has_compacted() { sleep 0.5 && [ "$(compaction)" -gt $((1 << 40)) ] 2> /dev/null; }
eventually "the API server to compact" has_compacted
kill_process "$API_SERVER"
cluster_test_end
