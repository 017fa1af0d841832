{{/* The configuration files. Both are the same for all pods: POD_NAME makes the difference. */}}

{{/* (list DEFAULTS SETTINGS), each a map of sections. It changes the first, and prints nothing. */}}
{{- define "conclave.merge" -}}
{{- $all := first . -}}
{{- range $section, $keys := last . -}}
  {{- $merged := get $all (lower $section) | default dict -}}
  {{- range $key, $value := $keys }}{{ $_ := set $merged (lower $key) $value }}{{ end -}}
  {{- $_ := set $all (lower $section) $merged -}}
{{- end -}}
{{- end }}

{{/*
(list DEFAULTS SETTINGS). YAML reads "on" as a boolean and 1048576 as a float, so these are turned
back.
*/}}
{{- define "conclave.ini" -}}
{{- include "conclave.merge" . -}}
{{- range $section, $keys := first . }}
[{{ $section }}]
  {{- range $key, $value := $keys }}
    {{- if kindIs "bool" $value }}{{ $value = ternary "on" "off" $value }}{{ end }}
    {{- if kindIs "float64" $value }}{{ $value = int64 $value }}{{ end }}
    {{- if not (kindIs "invalid" $value) }}
{{ $key }} = {{ $value }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "conclave.nodeDefaults" -}}
cluster:
  id: {{ include "conclave.clusterId" . | quote }}
  nodes: >-
    {{- range $i, $id := include "conclave.nodeIds" . | splitList " " }}{{ if $i }},{{ end }}
    {{ $id }}@{{ include "conclave.endpoint" (list $ $id) }}
    {{- end }}
node: {id: "${POD_NAME}", data_dir: /var/lib/conclave/data}
status: {listen: "{{ include "conclave.wildcard" . }}:7100"}
limits: {history: 64MiB}
wal: {submit: worker}
{{- if eq .Values.security.mode "open" }}
security: {open: "on"}
{{- else }}
security:
  credentials: /etc/conclave/keys/node{{ if eq .Values.security.mode "files" }}/node.pem{{ end }}
  pre_shared: "off"
  key_access: group
  administrators: admin
{{- end }}
{{- end }}

{{/*
Nothing that the chart renders founds a cluster, because a rollback or a second installation would repeat it. But a
cluster in memory must begin anew whenever all its nodes have stopped.
*/}}
{{- define "conclave.nodeIni" -}}
{{- $all := include "conclave.nodeDefaults" . | fromYaml }}{{ $wanted := dig "bootstrap" "auto" .Values.nodes | toString -}}
{{- $given := include "conclave.ini" (list dict .Values.nodes.settings) -}}
{{- $inMemory := include "conclave.setting" (list $given "node" "durability") | lower | eq "memory" -}}
{{- $_ := set $all.cluster "bootstrap" (or (eq $wanted "true") (and (eq $wanted "auto") $inMemory)) -}}
{{- include "conclave.ini" (list $all .Values.nodes.settings) | trim -}}
{{- end }}

{{/* (list INI SECTION KEY): the value in a file that conclave.ini has made, or nothing. */}}
{{- define "conclave.setting" -}}
{{- $section := regexFind (printf "(?m)^\\[%s\\](\n[^\\[].*)*" (index . 1)) (first .) -}}
{{- regexFind (printf "(?m)^%s = [^;#\n]*" (last .)) $section | trimPrefix (print (last .) " = ") | trimAll " \"'" -}}
{{- end }}

{{- define "conclave.gatewayDefaults" -}}
{{- $mode := .Values.security.mode -}}
{{- $any := include "conclave.wildcard" . -}}
{{- $host := printf "${POD_NAME}.%s-gateways.%s" (include "conclave.name" .) (include "conclave.domain" .) -}}
cluster:
  id: {{ include "conclave.clusterId" . | quote }}
  endpoints: {{ include "conclave.endpoints" . }}
mirror:
  data_dir: /var/lib/conclave/mirror
  {{- if gt (dig "cluster" "groups" 1 .Values.nodes.settings | int) 1 }}
  prefix: "{etcd}/"
  {{- end }}
status: {listen: "{{ $any }}:2381"}
{{- if not .Values.gateways.etcd }}
etcd: {listen: "off"}
{{- end }}
{{- range include "conclave.protocols" . | fromYamlArray }}
{{ .name }}: {listen: "{{ $any }}:{{ .port }}", advertise: "{{ .scheme }}://{{ $host }}:{{ .port }}"}
{{- end }}
{{- if eq $mode "files" }}
security: {credentials: /etc/conclave/keys/gateway/gateway.pem}
tls:
  certificate: /etc/conclave/keys/gateway/listener.pem
  key: /etc/conclave/keys/gateway/listener.pem
  client_authority: /etc/conclave/keys/gateway/clients.crt
{{- else if eq $mode "open" }}
security: {open: "on"}
{{- else }}
security: {credentials: /etc/conclave/keys/gateway}
tls:
  certificate: /etc/conclave/keys/listener/tls.crt
  key: /etc/conclave/keys/listener/tls.key
  client_authority: /etc/conclave/keys/gateway/ca.crt
{{- end }}
{{- end }}

{{/* Of their role. For Consul's clients, they release the locks of ended sessions. */}}
{{- define "conclave.gatewayRules" -}}
{{- $all := include "conclave.gatewayDefaults" . | fromYaml -}}
{{- include "conclave.merge" (list $all .Values.gateways.settings) -}}
read:
{{- if .Values.gateways.consul }} read,write:
  {{- dig "mirror" "prefix" "" $all | default "" }}{{ dig "consul" "prefix" "" $all | default "consul/" }}
{{- end }}
{{- end }}

{{- define "conclave.gatewayIni" -}}
{{- if not (include "conclave.protocols" .) -}}
{{- fail "The gateways serve nobody: turn on gateways.etcd or another protocol. To do without gateways, set gateways.replicas to 0" -}}
{{- end -}}
{{- include "conclave.ini" (list (include "conclave.gatewayDefaults" . | fromYaml) .Values.gateways.settings) | trim -}}
{{- end }}
