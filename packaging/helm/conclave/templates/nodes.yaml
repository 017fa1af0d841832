{{- $name := include "conclave.name" . }}
{{- $settings := include "conclave.nodeIni" . }}
{{- $selector := include "conclave.selector" (list . "node") }}
{{- $folders := dict }}
{{- range include "conclave.nodeIds" . | splitList " " }}
{{- $_ := set $folders (print $name "-" .) (print "node-" .) }}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "conclave.metadata" (list . "node" "-nodes") | nindent 2 }}
data:
  node.ini: |
    {{- nindent 4 $settings }}
---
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
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.nodes.replicas }}
  ordinals: {start: {{ .Values.nodes.firstId }}}
  podManagementPolicy: Parallel # the first start needs all nodes
  selector:
    matchLabels:
      {{- nindent 6 $selector }}
  {{- include "conclave.claim" .Values.nodes.storage | nindent 2 }}
  template:
    {{- include "conclave.pod" (list . "node" .Values.nodes (sha256sum $settings)) | nindent 4 }}
      terminationGracePeriodSeconds: {{ ternary 1 30 .Values.nodes.maintenance }}
      containers:
        - name: node
          {{- include "conclave.container" (list . .Values.nodes) | nindent 10 }}
          {{- include "conclave.server" . | nindent 10 }}
          ports:
            - {name: conclave, containerPort: 7100, protocol: UDP}
            - {name: status, containerPort: 7100, protocol: TCP}
          {{- if .Values.nodes.maintenance }}
          command: [sleep, infinity]
          {{- else }}
          command: [conclaved, --config, /etc/conclave/settings/node.ini]
          {{- include "conclave.probes" . | nindent 10 }}
          {{- end }}
      volumes:
        - {name: settings, configMap: {name: {{ $name }}-nodes}}
        {{- include "conclave.keys" (list . $folders (list "node.pem")) | nindent 8 }}
