{{/*
The memory of full tables. The defaults and figures are those of "Memory and disk space" in
docs/reference/settings.md, and of "Memory and CPU" in docs/reference/gateway-server.md.
*/}}

{{/* (list INI SECTION KEY DEFAULT): a number, or a size in bytes. */}}
{{- define "conclave.number" -}}
{{- $text := include "conclave.setting" (initial .) | default (last . | toString) | lower | nospace -}}
{{- if not (regexMatch "^[0-9]+([kmg]ib)?$" $text) -}}
{{- fail (printf "[%s] %s: %q is not a whole number, or a size in KiB, MiB or GiB" (index . 1) (index . 2) $text) -}}
{{- end -}}
{{- mul (regexFind "[0-9]+" $text | atoi) (get (dict "" 1 "k" 1024 "m" 1048576 "g" 1073741824) (regexFind "[kmg]" $text)) -}}
{{- end }}

{{- define "conclave.groups" -}}
{{- include "conclave.number" (list (include "conclave.nodeIni" .) "cluster" "groups" 1) -}}
{{- end }}

{{/* (list $ ROWS), each of which has a section, a key, its default, and the bytes for each unit. */}}
{{- define "conclave.bytes" -}}
{{- $ini := include "conclave.nodeIni" (first .) }}{{ $sum := 0 -}}
{{- range last . }}{{ $sum = include "conclave.number" (prepend (initial .) $ini) | mul (last .) | add $sum }}{{ end -}}
{{- $sum -}}
{{- end }}

{{- define "conclave.memory.nodes" -}}
{{- $tables := include "conclave.bytes" (list . (list
  (list "limits" "sessions" 16384 1640)
  (list "limits" "leases" 1048576 96)
  (list "limits" "locks" 1048576 85)
  (list "limits" "claims" 2097152 120)
  (list "limits" "keys" 1048576 171)
  (list "limits" "pieces" 4194304 65))) -}}
{{- $rest := include "conclave.bytes" (list . (list
  (list "limits" "history" "4MiB" 1)
  (list "limits" "watches" 16384 540)
  (list "raft" "log_size" "16MiB" 1)
  (list "raft" "log_entries" 262144 56))) -}}
{{- $backlog := min (mul 4 $tables) (mul 1536 1048576) -}}
{{- add $tables $rest $backlog (mul 128 1048576) | mul (include "conclave.groups" .) -}}
{{- end }}

{{/* A gateway mirrors one group. Besides its 200 bytes, a key has up to 38 of its name outside the pieces. */}}
{{- define "conclave.memory.gateways" -}}
{{- $mirror := include "conclave.bytes" (list . (list (list "limits" "keys" 1048576 238) (list "limits" "pieces" 4194304 60))) -}}
{{- $history := include "conclave.number" (list (include "conclave.gatewayIni" .) "mirror" "history" "256MiB") -}}
{{- add $mirror $history (mul 128 1048576) -}}
{{- end }}

{{/* (list $ NAME): the resources of .Values.NAME, as the OWN of conclave.container in JSON. */}}
{{- define "conclave.withMemory" -}}
{{- $own := get (first .).Values (last .) }}{{ $resources := deepCopy ($own.resources | default dict) -}}
{{- if $own.memoryFromLimits -}}
{{- $mebibytes := div (include (print "conclave.memory." (last .)) (first .)) 1048576 | add1 -}}
{{- $_ := set $resources "requests" (merge (dict "memory" (print $mebibytes "Mi")) ($resources.requests | default dict)) -}}
{{- end -}}
{{- dict "resources" $resources | toJson -}}
{{- end }}
