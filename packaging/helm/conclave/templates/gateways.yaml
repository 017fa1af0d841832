{{- define "conclave.gatewayPorts" -}}
{{- range $protocol := include "conclave.protocols" . | fromYamlArray }}
{{- range dig .name "instances" 1 $.Values.gateways.settings | int | until }}
- {name: {{ $protocol.name }}{{ if . }}-{{ . }}{{ end }}, port: {{ add $protocol.port . }}}
{{- end }}
{{- end }}
{{- end }}

{{- if .Values.gateways.replicas }}
{{- $name := include "conclave.name" . }}
{{- $files := include "conclave.gatewayIni" . | dict "gateway.ini" }}
{{- $selector := include "conclave.selector" (list . "gateway") }}
{{- $ports := include "conclave.gatewayPorts" . | trim }}
{{- $folders := dict "gateway" "gateway" }}
{{- if ne .Values.security.mode "files" }}{{ $_ := set $folders "listener" "listener" }}{{ end -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "gateway" "") | nindent 2 }}
  {{- with .Values.gateways.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.gateways.service.type }}
  selector:
    {{- nindent 4 $selector }}
  ports:
    {{- nindent 4 $ports }}
---
# The names that gateways advertise to their clients, and to each other.
apiVersion: v1
kind: Service
metadata:
  {{- include "conclave.metadata" (list . "gateway" "-gateways") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a gateway is advertised before its probe has passed
  selector:
    {{- nindent 4 $selector }}
  ports:
    {{- nindent 4 $ports }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "conclave.metadata" (list . "gateway" "-gateways") | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- nindent 6 $selector }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "conclave.metadata" (list . "gateway" "-gateway") | nindent 2 }}
spec:
  serviceName: {{ $name }}-gateways
  replicas: {{ .Values.gateways.replicas }}
  ordinals: {start: 1}
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- nindent 6 $selector }}
  {{- if .Values.gateways.storage.size }}
  {{- include "conclave.claim" .Values.gateways.storage | nindent 2 }}
  {{- end }}
  template:
    {{- include "conclave.pod" (list . "gateway" .Values.gateways $files) | nindent 4 }}
      terminationGracePeriodSeconds: 70 # for the pause below, and the longest [cluster] timeout
      containers:
        - name: gateway
          {{- include "conclave.container" (list . (include "conclave.withMemory" (list . "gateways") | fromJson)) | nindent 10 }}
          {{- include "conclave.server" (list . "") | nindent 10 }}
          ports:
            {{- $ports | replace "port:" "containerPort:" | nindent 12 }}
            - {name: status, containerPort: 2381}
          command: [conclave-gateway, --config, /etc/conclave/settings/gateway.ini]
          {{- include "conclave.probes" . | nindent 10 }}
          # For a moment, the Service still sends new connections to a pod that is being deleted.
          lifecycle: {preStop: {exec: {command: [sleep, "5"]}}}
      volumes:
        {{- include "conclave.settingsVolume" $files | nindent 8 }}
        {{- if not .Values.gateways.storage.size }}
        - {name: data, emptyDir: {}}
        {{- end }}
        {{- include "conclave.keys" (list . $folders (list "gateway.pem" "listener.pem" "clients.crt")) | nindent 8 }}
{{- end }}
