#!/usr/bin/env bash
# Runs the commands of docs/operating/kubernetes.md and docs/reference/helm.md.
# Helm, the API server and the controllers are real, and kubelet.py
# starts the pods. During the restarts, a client holds a lock and writes with all protocols, and must never fail.
#
#   tests/packaging/helm/pods.sh BUILD restarts|stops|settings|members|keys|other_modes|release
# shellcheck disable=SC2317,SC2034 # the page uses the functions and variables
. "$(dirname "$0")/lib.sh"
if [ "$2" = release ]; then
    released_build "$1" gateway/program/conclave-gateway
fi
api_server_start "$1"
background controllers kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false \
    --controllers statefulset,deployment,replicaset,job,disruption,serviceaccount,garbagecollector,pvc-protection
controllers=$!
background kubelet python3 -B "$ROOT/tests/packaging/helm/kubelet.py" "$BIN"
ln -s "$ROOT/packaging" .
repository=conclave tag=test
cat > small.yaml << END
nodes:
  settings:
    topology: {idle: sleep}
    raft: {election: 1s, log_size: 1MiB}
    wal: {segment_size: 4MiB}
gateways:
  settings:
    cluster: {timeout: 1m}
END

conclave() { command conclave "$@"; }
helm() { if [ "$1" = install ]; then command helm "$@" -f small.yaml; else command helm "$@"; fi 2> >(grep -v 'symbolic link' >&2); }
kubectl() { # exec [-i] POD -- COMMAND... would need a real kubelet
    [ "$1 $2" != 'rollout status' ] || set -- "$@" --timeout "${CLUSTER_PATIENCE}s" # it would wait for ever
    [ "$1" = exec ] || { command kubectl "$@"; return; }
    [ "$2" != -i ] || shift
    local pod=(exec/"${2/#deploy\/*/${2#deploy/}-}"*)
    "${pod[-1]}" "${@:4}"
}
follow() { # HEADING [SED-SCRIPT]
    headline "$1"
    page_block "$1" sh | sed "${2:-}" > commands
    # shellcheck disable=SC1091
    . ./commands
}
healthy() { eventually "a healthy cluster" quietly admin status --check; }
rolled_out() { for set in conclave conclave-gateway; do expect 0 kubectl rollout status statefulset/$set; done; healthy; }
rollout_has_begun() {
    kubectl wait statefulset/conclave --timeout 5m \
        --for "jsonpath={.status.observedGeneration}=$(kubectl get statefulset/conclave -o 'jsonpath={.metadata.generation}')"
}
addresses() { kubectl get pods -l "app.kubernetes.io/component in ($1)" -o jsonpath='{range .items[*]}{.status.podIP}{"\n"}{end}'; }

# ---------------------------------------------------------------- the client

client_start() {
    local commands
    commands=$(page_block Clients text | sed 's/^etcdctl/& --dial-timeout 1m --command-timeout 1m/; s/^redis-cli.*/& | grep -x OK/; s/ put team-a.native/ --timeout 1m&/')
    jq -n --arg commands "$commands" --arg endpoints "$(helm get notes conclave | awk '/Native/ { print $3 }')" '{
        apiVersion: "v1", kind: "Pod", metadata: {name: "shop"},
        spec: {restartPolicy: "Never", automountServiceAccountToken: false, terminationGracePeriodSeconds: 1,
            securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, runAsNonRoot: true, seccompProfile: {type: "RuntimeDefault"}},
            volumes: [{name: "keys", projected: {defaultMode: 288, sources: [{secret: {name: "shop"}}]}},
                {name: "gateways", projected: {defaultMode: 288, sources: [{configMap: {name: "conclave-ca"}}]}}],
            containers: [{name: "shop", image: "none",
                volumeMounts: [{name: "keys", mountPath: "/keys"}, {name: "gateways", mountPath: "/gateways"}],
                securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: ["ALL"]}},
                env: [{name: "CONCLAVE_KEY_ACCESS", value: "group"}],
                command: ["conclave", "-e", $endpoints, "--credentials", "/keys", "lock", "team-a/printer", "--ttl", "1m", "--",
                    "sh", "-ec", "while true; do \($commands); echo round; sleep 1; done"]}]}}' | kubectl create -f -
    client_works
}
rounds() { grep -cs '^round' shop.log || true; }
client_has_passed() { # ROUNDS
    ! grep -s 'shop: ended' kubelet.log || die "the client has failed"
    [ "0$(rounds)" -gt "$1" ]
}
client_works() { eventually "the client to write" client_has_passed $(($(rounds) + 1)); }
client_stop() { client_works; expect 0 kubectl delete pod shop; }

# ---------------------------------------------------------------- stories

evict() { kubectl create --raw "/api/v1/namespaces/default/pods/$1/eviction" -f <(jq -n --arg name "$1" \
    '{apiVersion: "policy/v1", kind: "Eviction", metadata: {name: $name}}'); }

only_own_keys() { # ID...
    local id
    for id; do
        equal "$(kubectl get pod "conclave-$id" -o json | secrets_of_pod)" "conclave-node-$id conclave-stop-check" "the secrets of pod $id"
    done
}

begin() {
    follow Install
    only_own_keys 1 2 3
    follow Clients
    client_start
}

count_of() { grep -c "$@" || true; } # ARGUMENT of grep...
has_more() { [ "0$(count_of "${@:2}")" -gt "$1" ]; } # COUNT ARGUMENT of grep...
is_ready() { quietly kubectl wait --for condition=Ready "pod/$1" --timeout 1s; }
cut_off() { # POD: replaces it with one that runs, but reaches no other
    local failures
    failures=$(count_of "^$1: readinessProbe: 503" kubelet.log)
    touch "cut-off-$1"
    expect 0 kubectl delete pod "$1"
    eventually "$1 to fail its probes" has_more $((failures + 2)) "^$1: readinessProbe: 503" kubelet.log
}
connect() { rm "cut-off-$1" && ip -n "$1" route del blackhole 10.88.1.0/24; } # POD
all_stops_were_allowed() { grep -q 'preStop: 0' kubelet.log && lacks -E '^conclave-[0-9]+: preStop: [^0]' kubelet.log; }

story_restarts() {
    local before
    begin
    before=$(addresses node)
    follow 'Upgrade and restart'
    [ -z "$(addresses node | grep -xF "$before")" ] || die "a node has kept its address"
    follow 'Replace a volume'
    client_stop
    all_stops_were_allowed || die "a node has stopped without the answer yes"

    headline "all pods get new addresses at once"
    expect 0 kubectl delete pods -l 'app.kubernetes.io/component in (node, gateway)' --grace-period 1
    healthy
    [ "$(admin get team-a/etcd)" = 1 ] || die "a key is lost"

    headline "nodes that have all lost their volumes found a cluster only on request"
    expect 0 kubectl delete pvc -l app.kubernetes.io/component=node --wait=false
    expect 0 kubectl delete pods -l app.kubernetes.io/component=node --grace-period 1
    eventually "the nodes to refuse" ends_with 13 'cluster init' admin status --check
    expect 0 helm rollback conclave 1
    rollout_has_begun # but it stands still while no node is ready
    expect 0 kubectl delete pods -l app.kubernetes.io/component=node --grace-period 1
    eventually "the nodes to refuse again" ends_with 13 'cluster init' admin status --check
    expect 0 kubectl get pods conclave-{1,2,3} -o yaml
    lacks 'keys = 2000000' said || die "a node does not have the files of the installation"
    eventually "a new cluster" quietly admin cluster init
    expect 10 admin get team-a/etcd
}

story_stops() {
    local before
    begin
    headline "a node that runs but cannot serve holds up evictions, upgrades and restarts"
    cut_off conclave-1
    before=$(addresses node)
    ends_with 1 'disruption budget' evict conclave-2 || die "node 2 can be evicted: $(cat said)"
    ends_with 1 'pre-upgrade' upgrade --set image.tag=next || die "the upgrade goes on: $(cat said)"
    grep 'Node 1' conclave-health-check-*.log || die "the check does not name the cause"
    expect 0 kubectl rollout restart statefulset conclave
    eventually "node 3 to ask twice" has_more 1 -s 'Node 3 is needed' conclave-3.hook.log
    client_works
    equal "$(addresses node)" "$before" "the addresses of the nodes"
    connect conclave-1
    rolled_out

    headline "pods that are deleted together stop one after the other"
    : > kubelet.log
    expect 0 kubectl delete pods -l app.kubernetes.io/component=node
    healthy
    equal "$(grep -aoE 'conclave-[123]: (stopped|node starts)' kubelet.log | cut -d ' ' -f 2 | xargs)" \
        'stopped node stopped node stopped node' "the order of stops and starts"
    client_stop

    headline "uninstalling does not wait"
    expect 0 helm uninstall conclave
    expect 0 kubectl wait --for delete pods -l app.kubernetes.io/component=node --timeout 5m
}

# The container ends, and starts again in the same pod.
survives_restart() { # POD
    local starts
    starts=$(count_of "^$1: .* starts" kubelet.log)
    kubectl exec "$1" -- sh -c 'kill 1' || true
    eventually "$1 to start" has_more "$starts" "^$1: .* starts" kubelet.log
    eventually "$1 to be ready" is_ready "$1"
}

story_settings() {
    local before node=nodes.settings.raft.electoin gateway=gateways.settings.mirror.histroy
    begin
    headline "bad values change nothing"
    before=$(addresses node,gateway)
    refused() { # HOOK MESSAGE VALUE
        ends_with 1 pre-upgrade upgrade --set "$3" || die "the upgrade with $3 goes on: $(cat said)"
        grep -h "$2" "conclave-$1"-*.log || die "the check does not name the cause"
    }
    refused file-check 'node.ini.*electoin' $node=300ms
    refused file-check 'gateway.ini.*histroy' $gateway=1MiB
    refused health-check 'Correct clusterId' clusterId=0xc0c1
    refused health-check 'Node 3 would lose its pod' nodes.replicas=2
    equal "$(addresses node,gateway)" "$before" "the addresses of the pods"

    headline "without the checks, they reach only the first new pods"
    upgrade --no-hooks --set $node=300ms,$gateway=1MiB
    eventually "the new node to fail" grep -qs electoin conclave-3.log
    eventually "the new gateway to fail" grep -qs histroy conclave-gateway-2.log
    client_stop
    survives_restart conclave-1
    survives_restart conclave-gateway-1

    headline "the correction is not refused"
    upgrade --set $node=null,$gateway=null
    rolled_out

    headline "new values for one node"
    before=$(addresses node | tail -n 2)
    upgrade --set nodes.updateStrategy=OnDelete,nodes.settings.limits.watches=999
    expect 0 kubectl delete pod conclave-1
    eventually "the new pod" is_ready conclave-1
    says 'watches = 999' kubectl exec conclave-1 -- cat /etc/conclave/settings/node.ini
    equal "$(addresses node | tail -n 2)" "$before" "the addresses of the other nodes"
    upgrade --set nodes.updateStrategy=RollingUpdate
    rolled_out
    says 'watches = 999' kubectl exec conclave-3 -- cat /etc/conclave/settings/node.ini
}

story_release() {
    local address id
    mkdir images && ln -s "$OLD" images/old
    tag=old
    follow Install "s|^chart=.*|chart=$OLD.source/packaging/helm/conclave|; s/^helm install.*/& --wait/; /cluster init/d"
    follow Clients
    client_start
    chart=packaging/helm/conclave

    headline "the new chart, with the old image and the old values"
    ends_with 1 'listenerIssuerRef={"name":"conclave"}' helm upgrade conclave $chart --reuse-values || die "no refusal: $(cat said)"
    helm upgrade conclave $chart --reuse-values --set-json 'security.listenerIssuerRef={"name":"conclave"}'
    rolled_out
    only_own_keys 1 2 3

    headline "the new image"
    for id in 1 2 3; do expect 0 kubectl exec conclave-$id -- conclave upgrade hold /var/lib/conclave/data; done
    admin identity set conclave://gateway mirror --quota sessions=999
    upgrade --set image.tag=new --wait --wait-for-jobs
    rolled_out
    says 999 admin identity list
    says 'bootstrap = off' kubectl exec conclave-1 -- cat /etc/conclave/settings/node.ini

    headline "the listeners get their own CA"
    trust conclave-ca conclave-authority conclave-listeners-authority
    client_works
    upgrade --set security.listenerIssuerRef.name=conclave-listeners
    for address in $(addresses gateway); do
        eventually "the gateway at $address" shows_listener_of conclave-listeners-authority "$address"
    done

    headline "back to the old chart and image"
    expect 0 helm rollback conclave 1
    rolled_out
    prints '' kubectl get mutatingadmissionpolicies -o name
    client_stop
    all_stops_were_allowed || die "a node has stopped without the answer yes"
}

# After an upgrade, the StatefulSet replaces pod 3. Here the command misses that pod, which is back before pod 1 has gone.
while_pod_3_is_replaced() { # COMMAND...
    rollout_has_begun
    kill -STOP $controllers
    kubectl delete pod conclave-3 --ignore-not-found
    kubectl patch pod conclave-1 -p '{"metadata": {"finalizers": ["example.com/slow"]}}'
    timeout "$CLUSTER_PATIENCE" "$@" > deletion.log &
    kubectl wait --for delete pod/conclave-2 --timeout 5m
    kill -CONT $controllers
    eventually "the new pod 3" quietly kubectl get pod conclave-3
    kubectl patch pod conclave-1 -p '{"metadata": {"finalizers": null}}'
    wait $! || die "$* has ended with status $?"
}

backups() { kubectl exec deploy/conclave-backups -- ls /backups/conclave; }

story_members() {
    local first
    page_block Production yaml > production.yaml
    begin
    follow Production 's/ --wait/ --set backup.keep=2&/'
    client_stop
    follow 'Scheduled backups'
    first=$(backups)
    follow 'Scheduled backups' && follow 'Scheduled backups'
    [ "$(backups | grep -cvxF "$first")/$(backups | wc -l)" = 2/2 ] || die "after $first, the backups are $(backups)"
    expect 0 conclave snapshot inspect newest.backup
    follow 'Backup and restore' 's/^admin snapshot save.*/&; admin put team-a\/redis later/; s/^kubectl delete/while_pod_3_is_replaced &/'
    [ "$(grep -cE 'redis later|while_pod_3' commands)" = 2 ] || die "the page has other commands than this test expects"
    [ "$(admin get team-a/redis)" = 1 ] || die "a key does not have its value from the backup"
    rolled_out
    expect 0 kubectl wait --for condition=Ready pod -l app.kubernetes.io/component=gateway --timeout 5m
    client_start
    follow 'Add and remove nodes'
    rolled_out
    only_own_keys 3 4 5
    client_stop
    [ "$(admin member list -w json | jq -c '[.members[] | select(.role == "voter") | .id // .node]')" = '[3,4,5]' ] || die "other members"
}

authority_of() { kubectl get secret "$1" -o jsonpath='{.data.ca\.crt}' | base64 -d; }
reloads() { cat conclave-[123].log | grep -c 'has read its certificate again' || true; }
have_reloaded() { [ "$(reloads)" -ge "$1" ]; }
with_reload() { # COMMAND...
    local count
    count=$(reloads)
    "$@"
    eventually "all nodes to read their new files" have_reloaded $((count + 3))
}
trust() { # CONFIGMAP SECRET...
    local secret
    kubectl create configmap "$1" --from-file ca.crt=<(for secret in "${@:2}"; do authority_of "$secret"; done) --dry-run=client -o json |
        kubectl apply --server-side --force-conflicts -f -
}
has_new_authority() { cmp -s <(authority_of "$1") <(authority_of next); }
shows_listener_of() { # SECRET POD
    openssl s_client -connect "$2:2379" -CAfile <(authority_of "$1") < /dev/null 2>&1 | grep -q 'Verification: OK'
}

story_keys() {
    local before address
    begin
    headline "renewed certificates need no restart"
    before=$(addresses node,gateway)
    with_reload kubectl annotate certificates -l app.kubernetes.io/name=conclave renew=1
    client_stop
    equal "$(addresses node,gateway)" "$before" "the addresses of the pods"

    headline "a new authority"
    kubectl create -f - << END
{"apiVersion": "cert-manager.io/v1", "kind": "Certificate", "metadata": {"name": "next"},
 "spec": {"secretName": "next", "isCA": true, "commonName": "next", "issuerRef": {"name": "conclave-self-signed"}}}
{"apiVersion": "cert-manager.io/v1", "kind": "Issuer", "metadata": {"name": "next"}, "spec": {"ca": {"secretName": "next"}}}
END
    eventually "the new authority" quietly kubectl get secret next
    trust trust conclave-authority next
    upgrade --set security.trustConfigMap=trust --wait
    rolled_out
    with_reload upgrade --set security.issuerRef.name=next,security.listenerIssuerRef.name=next
    eventually "the last certificate" has_new_authority conclave-listener
    for address in $(addresses gateway); do eventually "the gateway at $address" shows_listener_of next "$address"; done
    with_reload trust trust next
    trust conclave-ca next
    expect 0 kubectl patch certificate shop --type merge -p '{"spec": {"issuerRef": {"name": "next"}}}'
    eventually "the client's certificate" has_new_authority shop
    client_start
    client_stop
    healthy
}

story_other_modes() {
    eval "$(page_block Install sh | sed '/^helm install/,$d')"
    follow 'Without cert-manager'
    only_own_keys 1 2 3
    admin role set team-a read,write:team-a/ && admin identity set shop team-a && conclave credentials new shop --split
    [ "$(redis-cli -h "$(addresses gateway | head -n 1)" --tls --cacert shop/ca.crt --cert shop/tls.crt --key shop/tls.key SET team-a/a 1)" = OK ] ||
        die "the gateway does not serve"
    upgrade --set backup.enabled=true --wait --wait-for-jobs
    follow 'Scheduled backups'
    expect 0 kubectl delete pod conclave-1
    all_stops_were_allowed && grep -q 'may be stopped' conclave-1.hook.log || die "the node could not ask"

    headline "an open cluster with one node and two groups"
    # shellcheck disable=SC2154 # the page sets it
    helm install open "$chart" --wait --set nodes.bootstrap=true,security.mode=open,ipv6=true,nodes.replicas=1,nodes.settings.cluster.groups=2 \
        --set gateways.replicas=1,gateways.storage.size=1Gi,gateways.settings.redis.instances=3,'admin.commands={put {etcd\}/a 1}' --wait-for-jobs
    [ "$(kubectl exec deploy/open-conclave-admin -- etcdctl --endpoints open-conclave:2379 get a --print-value-only)" = 1 ] || die "no key"
    [ "$(kubectl exec deploy/open-conclave-admin -- redis-cli -h open-conclave -p 6381 PING)" = PONG ] || die "no third instance"
    expect 0 helm upgrade open "$chart" --reuse-values --set nodes.podLabels.a=b
}

"story_$2"
lacks -E 'warning.*(\[tls\]|advertise|key file)' conclave-*.log || die "a program objects to the chart's settings"
say passed
