{{/* What the pods have in common. OWN is the part of the values for that component. */}}

{{/*
(list $ COMPONENT OWN FILES): a pod template, up to its containers. FILES maps names to texts, which become
annotations. So each pod keeps the files that it was created with, whatever later releases change or delete.
*/}}
{{- define "conclave.pod" -}}
{{- $ := first . }}{{ $selector := include "conclave.selector" (slice . 0 2) }}{{ $own := index . 2 -}}
{{- $annotations := deepCopy ($own.podAnnotations | default dict) -}}
{{- range $file, $text := last . }}{{ $_ := set $annotations (print "conclave/" $file) (print $text "\n") }}{{ end -}}
{{- $own = deepCopy $own -}}
{{- if has $own.zones (list "required" "preferred") -}}
{{- $zones := dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "labelSelector" (dict "matchLabels" (fromYaml $selector)) -}}
{{- $_ := set $zones "whenUnsatisfiable" (eq $own.zones "required" | ternary "DoNotSchedule" "ScheduleAnyway") -}}
{{- $_ = set $own "topologySpreadConstraints" (append ($own.topologySpreadConstraints | default list) $zones) -}}
{{- end -}}
metadata:
  labels: {{ merge (fromYaml $selector) ($own.podLabels | default dict) | toJson }}
  {{- with $annotations }}
  annotations: {{ toJson . }}
  {{- end }}
  {{- if and (eq (index . 1) "node") (ne $.Values.security.mode "open") }}
  finalizers: [{{ include "conclave.keyFinalizer" $ }}]
  {{- end }}
spec:
  {{- with include "conclave.serviceAccount" (slice . 0 2) }}
  serviceAccountName: {{ quote . }}
  {{- end }}
  automountServiceAccountToken: false
  enableServiceLinks: false # they would be variables that begin with CONCLAVE_
  securityContext: {{ toJson $.Values.podSecurityContext }}
  {{- with $.Values.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- range list "affinity" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
  {{- if get $own . }}
  {{ . }}: {{ get $own . | toJson }}
  {{- end }}
  {{- end }}
  {{- if and $own.spread (not $own.affinity) }}
  {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (fromYaml $selector)) }}
  affinity:
    podAntiAffinity:
      {{ $own.spread }}DuringSchedulingIgnoredDuringExecution:
        - {{ eq $own.spread "required" | ternary $term (dict "weight" 100 "podAffinityTerm" $term) | toJson }}
  {{- end }}
{{- end }}

{{/* (list $ COMPONENT). A hook runs before the upgrade that creates the account. */}}
{{- define "conclave.serviceAccount" -}}
{{- $ := first . }}{{ $account := $.Values.serviceAccount | default dict -}}
{{- $name := $account.name | default (include "conclave.name" $) -}}
{{- if not $account.create }}{{ $account.name | default "" }}
{{- else if or (not (hasSuffix "check" (last .))) (lookup "v1" "ServiceAccount" $.Release.Namespace $name) }}{{ $name }}
{{- end -}}
{{- end }}

{{/* Takes the FILES of conclave.pod. */}}
{{- define "conclave.settingsVolume" -}}
- name: settings
  downwardAPI:
    items:
      {{- range $file, $_ := . }}
      - {path: {{ $file }}, fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['conclave/{{ $file }}']"}}
      {{- end }}
{{- end }}

{{/* (list $ FILE ARGUMENT...): a command that runs a script of the chart. */}}
{{- define "conclave.script" -}}
{{- $file := index . 1 -}}
{{- concat (list "sh" "-c" ((first .).Files.Get (print "files/" $file)) $file) (slice . 2 | toStrings) | toJson -}}
{{- end }}

{{/* (list $ OWN) */}}
{{- define "conclave.container" -}}
{{- $ := first . -}}
image: {{ print $.Values.image.repository ":" $.Values.image.tag | quote }}
imagePullPolicy: {{ $.Values.image.pullPolicy }}
securityContext: {{ toJson $.Values.securityContext }}
resources: {{ (last .).resources | default dict | toJson }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{/*
(list $ VARIABLES): the rest of the container of a node or gateway. Keys have no subPath, which would never
change.
*/}}
{{- define "conclave.server" -}}
env:
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: CONCLAVE_KEY_ACCESS, value: group}
  {{- with last . }}{{ trim . | nindent 2 }}{{ end }}
volumeMounts:
  - {name: data, mountPath: /var/lib/conclave}
  - {name: settings, mountPath: /etc/conclave/settings, readOnly: true}
  {{- if ne (first .).Values.security.mode "open" }}
  - {name: keys, mountPath: /etc/conclave/keys, readOnly: true}
  {{- end }}
{{- end }}

{{/*
A restart does not help a pod whose cluster is down, so only readiness depends on the cluster. Pods that
start in parallel ignore minReadySeconds, so it is successThreshold that slows a rolling restart.
*/}}
{{- define "conclave.probes" -}}
startupProbe: {httpGet: {path: /livez, port: status}, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 900}
livenessProbe: {httpGet: {path: /livez, port: status}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6}
readinessProbe: {httpGet: {path: /readyz, port: status}, periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2, successThreshold: 3}
{{- end }}

{{/*
(list $ FOLDERS FILES): the volume with the keys. FOLDERS maps each folder to the end of its secret's name.
FILES are those of the mode "files". A node also starts without the secret "stop-check", which releases with
secrets of their own may lack.
*/}}
{{- define "conclave.keys" -}}
{{- $ := first . }}{{ $security := $.Values.security }}{{ $files := list "tls.key" "tls.crt" "ca.crt" -}}
{{- if and $security.trustConfigMap (has $security.mode (list "files" "open")) -}}
{{- fail "security.trustConfigMap needs security.mode cert-manager or secrets" -}}
{{- end -}}
{{- if $security.trustConfigMap }}{{ $files = initial $files }}{{ end -}}
{{- if eq $security.mode "files" }}{{ $files = last . }}{{ end -}}
{{- if ne $security.mode "open" -}}
- name: keys
  projected:
    defaultMode: 288 # 0440
    sources:
      {{- range $folder, $secret := index . 1 }}
      - secret:
          name: {{ include "conclave.name" $ }}-{{ $secret }}
          {{- if eq $folder "stop-check" }}
          optional: true
          {{- end }}
          items:
            {{- range and (eq $folder "stop-check") (eq $security.mode "files") | ternary (list "stop-check.pem") $files }}
            - {key: {{ . }}, path: {{ $folder }}/{{ . }}}
            {{- end }}
      {{- with $security.trustConfigMap }}
      - configMap: {name: {{ quote . }}, items: [{key: ca.crt, path: {{ $folder }}/ca.crt}]}
      {{- end }}
      {{- end }}
{{- end }}
{{- end }}

{{/* Takes `storage`. It can never change, so it has no labels. */}}
{{- define "conclave.claim" -}}
volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: {{ required "nodes.storage.size must not be empty" .size | quote }}}}
      {{- with .className }}
      storageClassName: {{ quote . }}
      {{- end }}
{{- end }}

{{/* (list $ IDENTITY ENDPOINTS): the variables of the command line. */}}
{{- define "conclave.clientVariables" -}}
{{- $mode := (first .).Values.security.mode }}{{ $identity := index . 1 -}}
- {name: CONCLAVE_ENDPOINTS, value: {{ last . | quote }}}
{{- if ne $mode "open" }}
- {name: CONCLAVE_CREDENTIALS, value: /etc/conclave/keys/{{ $identity }}{{ if eq $mode "files" }}/{{ $identity }}.pem{{ end }}}
{{- end }}
{{- end }}

{{/* (list $ COMPONENT ENDPOINTS COMMANDS): a pod template whose commands, lists in JSON, run one after the other. */}}
{{- define "conclave.adminPod" -}}
{{- $ := first . }}{{ $endpoints := index . 2 }}{{ $commands := last . -}}
{{ include "conclave.pod" (list $ (index . 1) $.Values.admin dict) }}
  terminationGracePeriodSeconds: 1
  {{- range $i, $command := $commands }}
  {{- if eq (add1 $i) (len $commands) }}
  containers:
  {{- else if eq $i 0 }}
  initContainers:
  {{- end }}
    - name: command-{{ add1 $i }}
      {{- include "conclave.container" (list $ $.Values.admin) | nindent 6 }}
      command: {{ $command }}
      env:
        {{- include "conclave.clientVariables" (list $ "admin" $endpoints) | nindent 8 }}
      {{- if ne $.Values.security.mode "open" }}
        - {name: CONCLAVE_KEY_ACCESS, value: group}
      volumeMounts:
        - {name: keys, mountPath: /etc/conclave/keys, readOnly: true}
      {{- end }}
  {{- end }}
  {{- with include "conclave.keys" (list $ (dict "admin" "admin") (list "admin.pem")) }}
  volumes:
    {{- nindent 4 . }}
  {{- end }}
{{- end }}

{{/* Takes a StatefulSet from lookup. Not empty until all its pods have been ready with the newest template. */}}
{{- define "conclave.rollsOut" -}}
{{- $isSeen := eq (dig "status" "observedGeneration" 0 . | int) (dig "metadata" "generation" 0 . | int) -}}
{{- if or (not $isSeen) (ne (dig "status" "currentRevision" "" .) (dig "status" "updateRevision" "" .)) }}yes{{ end -}}
{{- end }}
