{{- define "conclave.monitoringMetadata" -}}
{{- $metadata := include "conclave.metadata" . | fromYaml -}}
{{- $_ := merge $metadata.labels ((first .).Values.monitoring.labels | default dict) -}}
metadata:
  {{- toYaml $metadata | nindent 2 }}
{{- end }}

{{/*
The rules know a job by the words "conclave" and "gateway" in its name. They and the dashboard take it for
one cluster, but releases in two namespaces can have the same name.
*/}}
{{- $job := print .Release.Namespace "/" (include "conclave.name" .) | replace "gateway" "gw" }}
{{- if not (contains "conclave" $job) }}{{ $job = print $job "-conclave" }}{{ end }}
{{- range $component, $suffix := dict "node" "" "gateway" "-gateway" }}
{{- if and $.Values.monitoring.podMonitor (get $.Values (print $component "s")).replicas }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "conclave.monitoringMetadata" (list $ $component $suffix) }}
spec:
  selector:
    matchLabels:
      {{- include "conclave.selector" (list $ $component) | nindent 6 }}
  podMetricsEndpoints:
    - port: status
      interval: 15s
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ $job }}{{ $suffix }}}
        # The pod's name outlasts its address.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- end }}
{{- end }}

{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "conclave.monitoringMetadata" (list . "monitoring" "") }}
spec:
  {{- .Files.Get "files/alerts.yml" | required "files/alerts.yml is missing: use `helm package` to copy the chart" | nindent 2 }}
{{- end }}
