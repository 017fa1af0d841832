{{- $name := include "conclave.name" . }}
{{- $selector := include "conclave.selector" (list . "node") }}
{{- $pod := include "conclave.nodePod" . -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "node" "-nodes") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # nodes must find each other before any is ready
  selector:
    {{- nindent 4 $selector }}
  ports:
    - {name: conclave, port: 7100, protocol: UDP}
{{- if include "conclave.asksBeforeStop" . }}
---
# A node waits for the others only while this name exists. So uninstalling and maintenance do not wait.
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "node" "-stop-check") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- nindent 4 $selector }}
  ports:
    - {name: conclave, port: 7100, protocol: UDP}
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "conclave.metadata" (list . "node" "-nodes") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- nindent 6 $selector }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "conclave.metadata" (list . "node" "") | nindent 2 }}
  annotations:
    checksum/pods: {{ sha256sum $pod | quote }} # tells the hook whether an upgrade restarts the nodes
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.nodes.replicas }}
  ordinals: {start: {{ .Values.nodes.firstId }}}
  podManagementPolicy: Parallel # the first start needs all nodes
  {{- if eq (toString .Values.nodes.updateStrategy) "OnDelete" }}
  updateStrategy: {type: OnDelete}
  {{- else }}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {}} # Helm removes only a field that it has set
  {{- end }}
  selector:
    matchLabels:
      {{- nindent 6 $selector }}
  {{- include "conclave.claim" .Values.nodes.storage | nindent 2 }}
  template:
    {{- nindent 4 $pod }}
