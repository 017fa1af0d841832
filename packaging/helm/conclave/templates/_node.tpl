{{/* The pod of a node. With `helm upgrade --reuse-values`, the values that an older chart lacked are missing. */}}

{{- define "conclave.stopWait" -}}
{{- dig "stopWaitSeconds" 600 .Values.nodes | int -}}
{{- end }}

{{/* Fewer than three nodes can never spare one. */}}
{{- define "conclave.asksBeforeStop" -}}
{{- if and (ge (int .Values.nodes.replicas) 3) (include "conclave.stopWait" . | int) (not .Values.nodes.maintenance) }}yes{{ end -}}
{{- end }}

{{/* Takes the StatefulSet from lookup. The pods of `maintenance` have no probe, and are ready without a node. */}}
{{- define "conclave.readyNodes" -}}
{{- $container := dig "spec" "template" "spec" "containers" (list dict) . | first -}}
{{- hasKey $container "readinessProbe" | ternary (dig "status" "readyReplicas" 0 .) 0 -}}
{{- end }}

{{- define "conclave.nodePod" -}}
{{- $name := include "conclave.name" . -}}
{{- $files := dict "node.ini" (include "conclave.nodeIni" .) -}}
{{- /* own_key.yaml replaces the volume's first secret, so "node" must sort before the other folders. */ -}}
{{- $folders := dict "node" "node-id" }}{{ $variables := "" }}{{ $wait := 0 -}}
{{- if include "conclave.asksBeforeStop" . }}
{{- $_ := set $folders "stop-check" "stop-check" }}
{{- $variables = include "conclave.clientVariables" (list . "stop-check" (include "conclave.endpoints" .)) }}
{{- $wait = include "conclave.stopWait" . | int }}
{{- end -}}
{{ include "conclave.pod" (list . "node" .Values.nodes $files) }}
  terminationGracePeriodSeconds: {{ ternary 1 (add 30 $wait) .Values.nodes.maintenance }}
  containers:
    - name: node
      {{- include "conclave.container" (list . (include "conclave.withMemory" (list . "nodes") | fromJson)) | nindent 6 }}
      {{- include "conclave.server" (list . $variables) | nindent 6 }}
      ports:
        - {name: conclave, containerPort: 7100, protocol: UDP}
        - {name: status, containerPort: 7100, protocol: TCP}
      {{- if .Values.nodes.maintenance }}
      command: [sleep, infinity]
      {{- else }}
      command: [conclaved, --config, /etc/conclave/settings/node.ini]
      {{- include "conclave.probes" . | nindent 6 }}
      {{- end }}
      {{- if $wait }}
      {{- $arguments := list $wait (int .Values.nodes.firstId) $name .Release.Namespace .Values.clusterDomain }}
      lifecycle:
        preStop:
          exec:
            command: {{ include "conclave.script" (concat (list . "before_stop.sh") $arguments) }}
      {{- end }}
  volumes:
    {{- include "conclave.settingsVolume" $files | nindent 4 }}
    {{- include "conclave.keys" (list . $folders (list "node.pem")) | nindent 4 }}
{{- end }}
