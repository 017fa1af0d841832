# docs/operating/kubernetes.md explains how to install and run this chart.

# Built from packaging/Containerfile, and pushed to your own registry.
image:
  repository: conclave
  tag: latest
  pullPolicy: IfNotPresent
  pullSecrets: [] # names of secrets

# All objects begin with this name. Default: the release's name, with "-conclave" unless it has that.
fullnameOverride: ""
# In quotes, such as "0xc0c1". Default: a hash of the namespace and that name. It can never change.
clusterId: ""
clusterDomain: cluster.local
# Set it if the pods have IPv6 addresses.
ipv6: false

security:
  # cert-manager: the chart orders all certificates.
  # secrets:      you make the same secrets, each with tls.key, tls.crt and ca.crt.
  # files:        you make secrets of the files from `conclave cluster new`.
  # open:         no keys. Whoever reaches a pod can read and change everything.
  mode: cert-manager
  # The name and kind of an issuer that signs only for this cluster. Default: the chart makes one.
  issuerRef: {}
  # The same for the gateways' listeners. It should have another CA, so that no node can pass for a gateway.
  listenerIssuerRef: {}
  duration: 2160h
  renewBefore: 1080h
  # A ConfigMap whose ca.crt replaces that of all secrets.
  trustConfigMap: ""

nodes:
  # After the installation, change these two only together with `conclave member`.
  replicas: 3
  firstId: 1
  # Whether nodes that all have empty volumes found a cluster without `conclave cluster init`, and so forget all locks
  # and keys unasked: true, false, or auto, which is true only with durability = memory.
  bootstrap: auto
  # Sections and keys of node.ini. They replace what the chart writes, and null removes a key.
  settings: {}
  storage: # Kubernetes refuses a later change
    size: 8Gi
    className: "" # default: the cluster's
  # Set no limit for the CPU: a node that has used up its quota is paused.
  resources:
    requests: {cpu: 250m, memory: 512Mi}
  # Replaces the request of memory with what the node needs when its tables are full.
  memoryFromLimits: false
  # required: each pod needs a machine of its own. preferred: pods may share one.
  spread: required
  # required or preferred: the zones get the same number of pods. ignored: zones do not matter.
  zones: ignored
  # How long a pod that must stop waits for `conclave member ok-to-stop`. 0: it does not ask.
  stopWaitSeconds: 600
  # OnDelete: a pod gets new values only when you delete it.
  updateStrategy: RollingUpdate
  # The pods keep their volumes, but run no node. For a restore or a recovery.
  maintenance: false
  affinity: {} # replaces `spread`
  nodeSelector: {}
  tolerations: []
  topologySpreadConstraints: []
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}

gateways:
  replicas: 2
  etcd: true
  redis: true
  zookeeper: false
  consul: false
  # Sections and keys of gateway.ini, as for the nodes.
  settings: {}
  # Further DNS names for the certificate of the listeners.
  names: []
  service:
    type: ClusterIP
    annotations: {}
  # Without a size, a new pod takes the history of keys from another gateway.
  storage: # Kubernetes refuses a later change
    size: ""
    className: ""
  resources:
    requests: {cpu: 100m, memory: 512Mi}
  # Replaces the request of memory with what the gateway needs when the nodes' tables are full.
  memoryFromLimits: false
  spread: preferred
  zones: ignored
  affinity: {}
  nodeSelector: {}
  tolerations: []
  topologySpreadConstraints: []
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}

# Pods that run the command line as the administrator.
admin:
  # A pod for `kubectl exec`.
  pod: true
  # When a hook checks node.ini and gateway.ini: at each `upgrade`, `always` or `never`.
  # Tools that only render the chart, such as Argo CD, need `always`.
  checkFiles: upgrade
  # A hook refuses an upgrade that would harm the running cluster.
  checkBeforeUpgrade: true
  # A job lets the gateways read all keys, and write Consul's if they serve it.
  # Turn it off if you set their identity yourself.
  grantGateways: true
  # Further commands for that job, such as "role set team-a read,write:team-a/". Blanks separate the words.
  commands: []
  resources:
    requests: {cpu: 10m, memory: 32Mi}
  nodeSelector: {}
  tolerations: []
  podLabels: {}
  podAnnotations: {}

# A job that saves backups on a volume. Its pods take their other values from `admin`.
backup:
  enabled: false
  schedule: "17 3 * * *"
  timeZone: Etc/UTC
  keep: 14 # the newest backups
  deadlineSeconds: 3600
  storage:
    size: 20Gi
    className: "" # default: the cluster's
  existingClaim: "" # replaces `storage`
  resources:
    requests: {cpu: 100m, memory: 128Mi}

# Lets only the release's own pods and these peers reach nodes and gateways.
# Each list is the `from` of a NetworkPolicy, but an empty one allows nobody.
networkPolicy:
  enabled: false
  nativeClients: [{podSelector: {}}] # all pods of this namespace
  gatewayClients: [{podSelector: {}}]
  monitoring: [] # the status ports

# Of all pods. They need no permission, and get no token.
serviceAccount:
  create: false
  name: "" # default: with `create` the name of the other objects, otherwise the namespace's account
  annotations: {}

# These objects need the Prometheus operator.
monitoring:
  podMonitor: false
  # The rules cover all clusters of one Prometheus, so turn them on in only one release.
  rules: false
  labels: {} # by which your Prometheus selects them

# On OpenShift, set the three numbers to null.
podSecurityContext:
  runAsUser: 7100
  runAsGroup: 7100
  fsGroup: 7100
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
