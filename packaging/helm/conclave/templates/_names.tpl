{{/* Names, labels and addresses. Templates that take a list get the root context first. */}}

{{/* At most 40 bytes, so that the labels of a StatefulSet's pods fit into 63. */}}
{{- define "conclave.name" -}}
{{- $name := .Release.Name | replace "." "-" -}}
{{- if not (regexMatch "^[a-z]" $name) }}{{ $name = print "conclave-" $name }}{{ end -}}
{{- if not (contains "conclave" $name) }}{{ $name = print $name "-conclave" }}{{ end -}}
{{- if gt (len $name) 40 }}{{ $name = print (trunc 33 $name) "-" (sha256sum $name | trunc 6) }}{{ end -}}
{{- .Values.fullnameOverride | default $name -}}
{{- end }}

{{/* Not random, so that each rendering gives the same id. */}}
{{- define "conclave.clusterId" -}}
{{- $hash := print .Release.Namespace "/" (include "conclave.name" .) | sha256sum | trunc 15 -}}
{{- .Values.clusterId | default (print "0x1" $hash) -}}
{{- end }}

{{/* (list $ COMPONENT). Selectors can never change, so they have no version. */}}
{{- define "conclave.selector" -}}
app.kubernetes.io/name: conclave
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* (list $ COMPONENT SUFFIX) */}}
{{- define "conclave.metadata" -}}
{{- $ := first . -}}
name: {{ include "conclave.name" $ }}{{ last . }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "conclave.selector" (initial .) | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $.Release.Service }}
  helm.sh/chart: {{ print $.Chart.Name "-" $.Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "conclave.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Separated by blanks. */}}
{{- define "conclave.nodeIds" -}}
{{- seq (int .Values.nodes.firstId) (add .Values.nodes.firstId .Values.nodes.replicas -1 | int) -}}
{{- end }}

{{/* (list $ ID) */}}
{{- define "conclave.endpoint" -}}
{{- $name := include "conclave.name" (first .) -}}
{{ $name }}-{{ last . }}.{{ $name }}-nodes.{{ include "conclave.domain" (first .) }}:7100
{{- end }}

{{- define "conclave.endpoints" -}}
{{- range $i, $id := include "conclave.nodeIds" . | splitList " " -}}
{{ if $i }},{{ end }}{{ include "conclave.endpoint" (list $ $id) }}
{{- end -}}
{{- end }}

{{- define "conclave.wildcard" -}}
{{ ternary "[::]" "0.0.0.0" .Values.ipv6 }}
{{- end }}

{{/* The protocols that the gateways serve, as a list in YAML. Each name is a value and a section. */}}
{{- define "conclave.protocols" -}}
{{- $s := ternary "" "s" (eq .Values.security.mode "open") -}}
{{- range list
  (dict "name" "etcd" "clients" "etcd's" "scheme" (print "http" $s) "port" 2379)
  (dict "name" "redis" "clients" "Redis'" "scheme" (print "redis" $s) "port" 6379)
  (dict "name" "zookeeper" "clients" "ZooKeeper's" "scheme" (print "zk" $s) "port" 2181)
  (dict "name" "consul" "clients" "Consul's" "scheme" (print "http" $s) "port" 8500) }}
{{- if get $.Values.gateways .name }}
- {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}
