{{- $endpoints := include "conclave.endpoints" . }}
{{- if .Values.admin.pod }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "conclave.metadata" (list . "admin" "-admin") | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "conclave.selector" (list . "admin") | nindent 6 }}
  template:
    {{- include "conclave.adminPod" (list . "admin" $endpoints (list "sleep infinity")) | nindent 4 }}
{{- end }}

{{- $commands := list }}
{{- $grant := list }}
{{- if and .Values.admin.grantGateways .Values.gateways.replicas (ne .Values.security.mode "open") }}
{{- $grant = list (include "conclave.gatewayRules" . | print "role set mirror ") "identity set conclave://gateway mirror" }}
{{- end }}
{{- range concat $grant .Values.admin.commands }}
{{- $commands = append $commands (print "conclave --timeout 10m " .) }}
{{- end }}
{{- if $commands }}
{{- $pod := include "conclave.adminPod" (list . "setup" $endpoints $commands) }}
---
# It is no hook, because `helm install --wait` would first wait for the gateways, which need this job.
# A job cannot be changed, so each version has another name.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "conclave.metadata" (list . "setup" (sha256sum $pod | trunc 8 | print "-setup-")) | nindent 2 }}
spec:
  backoffLimit: 20
  template:
    {{- nindent 4 $pod }}
      restartPolicy: OnFailure
{{- end }}

{{- /* Tools that only render the chart would also run the hook before the cluster exists. */}}
{{- if and .Release.IsUpgrade .Values.admin.checkBeforeUpgrade (not .Values.nodes.maintenance) }}
{{- $first := include "conclave.endpoint" (list . .Values.nodes.firstId) }}
---
# A StatefulSet stops its last pod even while another one is down, and that would end the majority.
# The first node tells of all members. Nodes that this upgrade adds do not run yet.
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "conclave.metadata" (list . "check" "-health-check") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    {{- include "conclave.adminPod" (list . "check" $first (list "conclave status --check")) | nindent 4 }}
      restartPolicy: Never
{{- end }}
