#!/usr/bin/env bash
# Helm and a real API server accept the chart with many values, and the programs accept its configurations.
#
#   tests/packaging/helm/objects.sh BUILD
. "$(dirname "$0")/lib.sh"
api_server_start "$1"
expect 0 helm package "$ROOT/packaging/helm/conclave"
chart=$(echo conclave-*.tgz)
server=(--kube-version "$(kubectl version -o json | jq -r .serverVersion.gitVersion)"
    --api-versions admissionregistration.k8s.io/v1beta1/MutatingAdmissionPolicy)

# Leaves the objects in objects.json. A pod that is not `restricted` causes a warning.
accepts() { # RELEASE OPTION...
    say "$*"
    expect 0 helm lint --strict "$chart" "${@:2}"
    helm template "$1" "$chart" --is-upgrade "${server[@]}" "${@:2}" > objects.yaml
    kubectl create -f objects.yaml --dry-run=server --validate=strict --warnings-as-errors -o json | jq -s . > objects.json
}
object() { jq -er --arg kind "$1" "map(select(.kind == \$kind) | $2 // empty) | .[]" objects.json; } # KIND FILTER
checks() { # PROGRAM FILE STATEFULSET
    object StatefulSet ".spec.template.metadata.annotations[\"conclave/$2\"]" > "$2"
    POD_NAME=$(object StatefulSet '"\(.metadata.name)-\(.spec.ordinals.start)"' | grep "$3") expect 0 "$1" --config "$2" --check
}
refuses() { ends_with 1 "$1" helm template conclave "$chart" "${@:2}" || die "$*: $(head said)"; } # MESSAGE OPTION...

headline "values"
accepts conclave
grep -q helm.sh/hook objects.yaml || die "an upgrade has no check"
helm template conclave "$chart" > first.yaml
lacks helm.sh/hook first.yaml || die "the first installation would wait for the check"
accepts db --set security.mode=files,gateways.storage.size=1Gi,gateways.etcd=false,nodes.storage.className=fast
accepts db --set security.mode=secrets,security.trustConfigMap=trust,nodes.maintenance=true,nodes.replicas=1,gateways.replicas=0
accepts 1.5 --set security.issuerRef.name=ours,security.issuerRef.kind=ClusterIssuer,gateways.service.type=LoadBalancer \
    --set 'image.pullSecrets={a,b},gateways.names={etcd.example},nodes.tolerations[0].operator=Exists,nodes.priorityClassName=high' \
    --set nodes.podLabels.a=b,admin.podAnnotations.a=b,gateways.nodeSelector.a=b,podSecurityContext.runAsUser=null
page_block Values yaml > page.yaml
accepts gateway-locks -f page.yaml --set monitoring.labels.release=prometheus

headline "Prometheus gets all rules, and jobs that they match"
object PrometheusRule .spec > rules.json
[ "$(grep -c '"alert":' rules.json)" = "$(grep -c -- '- alert:' "$ROOT/monitor/prometheus/alerts.yml")" ] || die "rules are missing"
! command -v promtool > /dev/null || expect 0 promtool check rules rules.json
[ "$(object PodMonitor '.spec.podMetricsEndpoints[0].relabelings[0].replacement' | sort | xargs)" = \
    'default/gw-locks-conclave default/gw-locks-conclave-gateway' ] || die "the jobs have other names"

headline "the longest names, and values that YAML changes"
printf 'nodes:\n  settings:\n    raft: {lease_reads: on}\n    LIMITS: {keys: 4000000, history: null}\n' > odd.yaml
accepts "$(printf 'n%.0s' {1..53})" -f odd.yaml --set security.mode=open,nodes.replicas=9,nodes.firstId=10000,ipv6=true
checks conclaved node.ini 10000
[ "$(grep -cxE 'lease_reads = on|keys = 4000000|history = 4MiB|id = 10000' said)" = 4 ] || die "the settings differ: $(cat said)"
checks conclave-gateway gateway.ini gateway

headline "ZooKeeper's port is open only on request"
ports() { object Service 'select(.metadata.name == "conclave").spec.ports[].port' | xargs; }
accepts conclave
[ "$(ports)" = "2379 6379" ] || die "the default ports are $(ports)"
accepts conclave --set security.mode=open,gateways.etcd=false,gateways.redis=false,gateways.zookeeper=true \
    --set gateways.settings.zookeeper.max_timeout=60s
[ "$(ports)" = 2181 ] || die "the ports are $(ports)"
checks conclave-gateway gateway.ini gateway
[ "$(grep -cxE 'listen = 0.0.0.0:2181|advertise = zk://conclave-gateway-1\..*:2181|max_timeout = (60s|1m)' said)" = 3 ] ||
    die "the settings differ: $(cat said)"

headline "so is Consul's, and the gateways may then release its locks"
rules() { object Job '(.. | .command? // empty | join(" "))' | sed -n 's/.* role set mirror //p'; }
accepts conclave --set security.mode=open,gateways.consul=true,gateways.settings.consul.datacenter=east
[ "$(ports)" = "2379 6379 8500" ] || die "the ports are $(ports)"
checks conclave-gateway gateway.ini gateway
[ "$(grep -cxE 'listen = 0.0.0.0:8500|advertise = http://conclave-gateway-1\..*:8500|datacenter = east' said)" = 3 ] ||
    die "the settings differ: $(cat said)"
has_rules() { # RULES OPTION...
    accepts conclave "${@:2}"
    [ "$(rules)" = "$1" ] || die "the gateways' rules are $(rules)"
}
has_rules 'read:'
has_rules 'read: read,write:consul/' --set gateways.consul=true
has_rules 'read: read,write:{etcd}/kv/' --set gateways.consul=true,nodes.settings.cluster.groups=2,gateways.settings.Consul.Prefix=kv/

headline "values for production"
page_block Production yaml > production.yaml
accepts conclave
equal "$(jq -r '.[].kind' objects.json | grep -cE 'CronJob|NetworkPolicy|ServiceAccount' || true)" 0 "the new objects by default"
equal "$(object StatefulSet '.spec.template.spec | .containers[0].resources.requests.memory, .topologySpreadConstraints' | xargs)" \
    '512Mi 512Mi' "the default requests and spreads"
accepts conclave -f production.yaml --set nodes.settings.cluster.groups=2,gateways.consul=true,networkPolicy.monitoring=null
equal "$(object NetworkPolicy '.spec.ingress[1:][] | .from[0].namespaceSelector.matchLabels[], (.ports[] | .protocol, .port)' | xargs)" \
    'shop UDP 7100 UDP 7101 shop TCP 2379 TCP 6379 TCP 8500' "what the policies allow"
equal "$(object StatefulSet '.spec.template.spec | .serviceAccountName, .topologySpreadConstraints[0].whenUnsatisfiable' | xargs)" \
    'conclave ScheduleAnyway conclave DoNotSchedule' "the accounts and spreads"
accepts "$(printf 'n%.0s' {1..53})" -f production.yaml --set backup.existingClaim=ours,serviceAccount.name=ours

headline "the requests of memory follow the limits, and the programs' defaults"
requests() { # OPTION...
    helm template conclave "$chart" -f production.yaml "$@" -s templates/nodes.yaml -s templates/gateways.yaml |
        sed -n 's/.*"memory":"\([0-9]*\)Mi".*/\1/p' | xargs
}
accepts conclave --set security.mode=open
checks conclaved node.ini conclave-1
defaults=$(sed -nE 's/^(sessions|leases|locks|claims|keys|pieces|watches) = /nodes.settings.limits.\1=/p
    s/^(log_size|log_entries) = /nodes.settings.raft.\1=/p' said | paste -sd ,)
checks conclave-gateway gateway.ini gateway
defaults+=,$(sed -n 's/^history = /gateways.settings.mirror.history=/p' said)
equal "$(requests)" '2645 863' "the requests that the reference names"
equal "$(requests --set "$defaults")" '2645 863' "the requests with $defaults"
equal "$(requests --set nodes.settings.Limits.Keys=2097152,nodes.settings.cluster.groups=2)" '5631 1101' "the requests for more keys"

headline "mistakes"
refuses 'whole number' --set nodes.memoryFromLimits=true,nodes.settings.limits.keys=many
refuses keep --set backup.enabled=true,backup.keep=0
refuses zones --set nodes.zones=yes
refuses bootstrap --set nodes.bootstrap=never
refuses nativeClients --set-json 'networkPolicy.nativeClients=[{"podSelektor": {}}]'
refuses replica --set nodes.replica=5
refuses replicas --set nodes.replicas=10
refuses clusterId --set clusterId=0x0
refuses 'serve nobody' --set gateways.etcd=false,gateways.redis=false
refuses trustConfigMap --set security.mode=files,security.trustConfigMap=trust
refuses data_dir --set-json 'nodes.settings.node.data_dir="a\n[security]"'

headline "nothing founds a cluster, unless the values say so or it is in memory"
bootstrap() { helm template conclave "$chart" "$@" | grep -oE 'bootstrap = \w+|"cluster","init"' | sort -u; } # OPTION...
equal "$(bootstrap)" 'bootstrap = off' "the default"
equal "$(bootstrap --is-upgrade)" 'bootstrap = off' "an upgrade"
equal "$(bootstrap --set nodes.bootstrap=true)" 'bootstrap = on' "a test rig"
equal "$(bootstrap --set nodes.settings.Node.Durability=memory)" 'bootstrap = on' "a cluster in memory"
says 'conclave cluster init' helm install first "$chart"

headline "the listeners have their own CA, and no upgrade changes it unasked"
issuer() { kubectl get certificate "first-conclave-$1" -o 'jsonpath={.spec.issuerRef.name}'; } # SUFFIX
equal "$(issuer listener) $(issuer node-1)" 'first-conclave-listeners first-conclave' "the issuers"
expect 0 helm upgrade first "$chart" --no-hooks --set security.listenerIssuerRef.name=first-conclave
ends_with 1 listenerIssuerRef helm upgrade first "$chart" --no-hooks --reset-values || die "the CA changes: $(cat said)"
expect 0 helm upgrade first "$chart" --no-hooks --set security.listenerIssuerRef.name=first-conclave-listeners

headline "a pod gets only its own key, and is refused without the policy"
refuses 'Upgrade Kubernetes to 1.36' --kube-version 1.35.2
expect 0 helm template conclave "$chart" --kube-version 1.27.0 --set security.mode=open > open.yaml
equal "$(helm template conclave "$chart" --kube-version 1.36.0-eks | grep -cx 'apiVersion: admissionregistration.k8s.io/v1')" 2 \
    "the objects of the stable API"
expect 0 kubectl create serviceaccount default
admit() { # RELEASE ID: leaves in pod.json what the API server makes of the StatefulSet's pod
    kubectl get statefulset "$1-conclave" -o json | jq --arg id "$2" '.metadata.name as $name | .spec.template
        | .apiVersion = "v1" | .kind = "Pod" | .metadata.name = "\($name)-\($id)" | .metadata.labels["apps.kubernetes.io/pod-index"] = $id
        | .spec.volumes |= [{name: "data", emptyDir: {}}] + .' | kubectl create --dry-run=server -o json -f - > pod.json
}
for mode in cert-manager secrets files; do
    expect 0 helm install $mode "$chart" --set security.mode=$mode,nodes.firstId=9,gateways.replicas=0 \
        --set "security.trustConfigMap=$([ $mode != secrets ] || echo trust)"
    eventually "the policy" quietly admit $mode 10
    equal "$(secrets_of_pod < pod.json)" "$mode-conclave-node-10 $mode-conclave-stop-check" "the secrets of the pod"
done
expect 0 kubectl delete mutatingadmissionpolicybinding files-conclave.default
eventually "a refusal" ends_with 1 admission-policy-has-not-given-this-pod-its-key admit files 10
expect 0 helm upgrade files "$chart" --reuse-values --no-hooks
eventually "the policy to return" quietly admit files 10

headline "an upgrade that may not create the policy changes nothing"
expect 0 helm install plain "$chart" --set security.mode=open
expect 0 kubectl create rolebinding owner --clusterrole cluster-admin --user owner
lacks_right() { # RIGHT
    ends_with 1 "cannot $1 resource \"mutatingadmissionpolic" helm upgrade plain "$chart" --kube-as-user owner --set security.mode=files ||
        die "no refusal: $(cat said)"
    prints 1 kubectl get statefulset plain-conclave -o 'jsonpath={.metadata.generation}'
}
lacks_right get
# This built-in role may read and change everything, but create nothing.
expect 0 kubectl create clusterrolebinding owner --clusterrole system:controller:generic-garbage-collector --user owner
eventually "the right to read" quietly kubectl get mutatingadmissionpolicies --as owner
lacks_right create

headline "both ways in which Helm applies objects can change the strategy"
for how in true false; do
    for strategy in OnDelete RollingUpdate; do
        expect 0 helm upgrade first "$chart" --no-hooks --server-side=$how --set nodes.updateStrategy=$strategy
    done
done

headline "a later version of the chart changes no field that is fixed"
expect 0 helm install conclave "$chart" --set gateways.storage.size=1Gi
expect 0 helm package "$ROOT/packaging/helm/conclave" --version 99.0.0+later
expect 0 helm upgrade conclave conclave-99*.tgz --reuse-values --no-hooks --set image.tag=later,nodes.podLabels.a=b
say passed
