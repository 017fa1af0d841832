# Functions for the tests with a Kubernetes API server; sourced after lib.sh.
# shellcheck shell=bash

k() { kubectl "$@" > "$CLUSTER_DIR/said" 2>&1 || { sleep 0.5; false; }; } # pauses, since kubectl needs much CPU time

kubernetes_prepare() {
    export KUBECONFIG=$CLUSTER_DIR/kubeconfig KUBECACHEDIR=$CLUSTER_DIR/cache
    openssl genrsa -out "$CLUSTER_DIR/accounts.key" 2048 2> /dev/null
    echo secret,tester,tester,system:masters > "$CLUSTER_DIR/users.csv"
    cat > "$KUBECONFIG" << END
{"apiVersion": "v1", "kind": "Config", "current-context": "test",
 "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443", "insecure-skip-tls-verify": true}}],
 "users": [{"name": "test", "user": {"token": "secret"}}],
 "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "shop"}}]}
END
}

api_server_start() { # ENDPOINTS-OF-ETCD
    kube-apiserver --etcd-servers "$1" --etcd-compaction-interval 10s \
        --bind-address 127.0.0.1 --advertise-address 127.0.0.1 --endpoint-reconciler-type none \
        --service-cluster-ip-range 127.1.0.0/24 --cert-dir "$CLUSTER_DIR/certificates" \
        --token-auth-file "$CLUSTER_DIR/users.csv" --authorization-mode AlwaysAllow --service-account-issuer test \
        --service-account-{key,signing-key}-file="$CLUSTER_DIR/accounts.key" >> "$CLUSTER_DIR/api.log" 2>&1 &
    # shellcheck disable=SC2034 # for the tests
    API_SERVER=$!
    eventually "the API server" k get --raw /readyz
}
