# A Kubernetes API server for the tests of the chart; sourced by them. It keeps its objects in `conclave dev`.
# shellcheck shell=bash disable=SC2034 # the tests use the variables
. "$(dirname "${BASH_SOURCE[0]}")/../../harness/lib.sh"
. tests/gateway/clients/cache.sh
ROOT=$PWD CLUSTER_PATIENCE=${HELM_TEST_TIMEOUT:-300} JOBS=()
export GOGC=400 GOMAXPROCS=1 # the tests run side by side, and this saves CPU time of Kubernetes and Helm

clean() { # STATUS
    local i
    if [ "$1" != 0 ]; then kubectl get pods --request-timeout 10s; tail -n 8 "$CLUSTER_DIR"/*.log; fi >&2
    for ((i = ${#JOBS[@]} - 1; i >= 0; i--)); do kill -KILL "${JOBS[i]}" && wait "${JOBS[i]}"; done 2> /dev/null
    [ -n "${CLUSTER_KEEP:-}" ] || rm -rf "$CLUSTER_DIR"
}
background() { # NAME COMMAND...
    "${@:2}" > "$1.log" 2>&1 &
    JOBS+=($!)
}
quietly() { "$@" > said 2>&1; }
eventually() { # DESCRIPTION COMMAND...: with long pauses, since kubectl needs much CPU time
    local end=$((SECONDS + CLUSTER_PATIENCE)) job
    until "${@:2}"; do
        stop_if_failed
        for job in "${JOBS[@]}"; do kill -0 "$job" || die "a part of the control plane has ended"; done
        [ $SECONDS -lt $end ] || die "waited $CLUSTER_PATIENCE s for $1: $(cat said)"
        sleep 1
    done
}

# Only the names: the schemas belong to other projects.
define_kind() { # GROUP KIND
    cat << END
{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "${2,,}s.$1"},
 "spec": {"group": "$1", "scope": "Namespaced", "names": {"kind": "$2", "plural": "${2,,}s"},
  "versions": [{"name": "v1", "served": true, "storage": true,
   "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}
END
}

# Changes to the test's directory.
api_server_start() { # BUILD
    needs_root "the pods"
    INSTALL_ADVICE='run tests/gateway/clients/install kubernetes'
    needs_programs kube-apiserver kube-controller-manager kubectl helm etcdctl redis-cli openssl
    BIN=$(cd "$1" && pwd)
    CLUSTER_DIR=$(mktemp -d "$BIN/cluster.XXXXXX")
    at_exit clean
    cd "$CLUSTER_DIR" || exit
    PATH=$BIN/client:$BIN/dataplane:$BIN/gateway/program:$PATH
    export KUBECONFIG=$PWD/kubeconfig KUBECACHEDIR=$PWD/cache HELM_CACHE_HOME=$PWD/cache HELM_CONFIG_HOME=$PWD/cache
    openssl genrsa -out accounts.key 2048 2> /dev/null
    echo secret,tester,tester,system:masters > users.csv
    install -m 600 /dev/stdin kubeconfig << END
{"apiVersion": "v1", "kind": "Config", "current-context": "test",
 "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:6443", "insecure-skip-tls-verify": true}}],
 "users": [{"name": "test", "user": {"token": "secret"}}],
 "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}
END
    background store "$BIN/client/conclave" dev --nodes 1 --data store --durability memory --etcd-port 2379 --redis-port 0
    background api kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1 \
        --endpoint-reconciler-type none --service-cluster-ip-range 127.1.0.0/24 --cert-dir certificates \
        --token-auth-file users.csv --authorization-mode RBAC --service-account-issuer test \
        --service-account-{key,signing-key}-file=accounts.key --watch-cache=false --enable-priority-and-fairness=false \
        --feature-gates MutatingAdmissionPolicy=true --runtime-config admissionregistration.k8s.io/v1beta1=true # before 1.36
    eventually "the API server" quietly kubectl get --raw /readyz # the controllers would wait for only ten seconds
    eventually "the namespace" quietly kubectl get namespace default
    expect 0 kubectl label namespace default pod-security.kubernetes.io/{enforce,warn}=restricted
    {
        define_kind cert-manager.io Certificate && define_kind cert-manager.io Issuer
        define_kind monitoring.coreos.com PodMonitor && define_kind monitoring.coreos.com PrometheusRule
    } > kinds.json
    expect 0 kubectl create -f "${HELM_TEST_KINDS:-kinds.json}" # the variable can name the real definitions
    eventually "the new kinds" quietly kubectl get certificates,issuers,podmonitors,prometheusrules
}

# Reads a pod. A token could fetch further secrets, so it counts as one.
secrets_of_pod() {
    jq -r '[.spec | .. | objects | (.secret, .secretRef, .secretKeyRef | values | .name // .secretName),
        (.serviceAccountToken | values | "token")] | unique | join(" ")'
}

page_block() { # HEADING LANGUAGE
    awk -v heading="$1" -v language="$2" '/^#+ / && !code { here = substr($0, index($0, " ") + 1) == heading }
        /^```/ { code = $0 == "```" language; next } here && code' \
        "$ROOT/docs/operating/kubernetes.md" "$ROOT/docs/reference/helm.md" | grep .
}
