{{/* (list $ SUFFIX FIELDS): a certificate, and a secret with the same name. */}}
{{- define "conclave.certificate" -}}
{{- $ := first . }}{{ $name := include "conclave.name" $ }}{{ $security := $.Values.security }}
{{- $issuer := $security.issuerRef | default (dict "name" $name) }}
{{- if eq (index . 1) "-listener" }}{{ $issuer = $security.listenerIssuerRef | default (dict "name" (print $name "-listeners")) }}{{ end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "conclave.metadata" (list $ "certificate" (index . 1)) | nindent 2 }}
spec:
  secretName: {{ $name }}{{ index . 1 }}
  issuerRef: {{ toJson $issuer }}
  duration: {{ $security.duration }}
  renewBefore: {{ $security.renewBefore }}
  privateKey: {algorithm: ECDSA, size: 256, encoding: PKCS8, rotationPolicy: Always}
  {{- last . | toYaml | nindent 2 }}
{{- end }}

{{/* (list $ SUFFIX COMMON-NAME): an issuer, and its CA. */}}
{{- define "conclave.authority" -}}
{{- $ := first . }}{{ $name := include "conclave.name" $ }}{{ $suffix := index . 1 }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "conclave.metadata" (list $ "certificate" (print $suffix "-authority")) | nindent 2 }}
spec:
  secretName: {{ $name }}{{ $suffix }}-authority
  issuerRef: {name: {{ $name }}-self-signed}
  isCA: true
  commonName: {{ $name }} {{ last . }}
  duration: 175200h
  # With a new key, pods whose certificates are renewed would lose the others.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "conclave.metadata" (list $ "certificate" $suffix) | nindent 2 }}
spec:
  ca: {secretName: {{ $name }}{{ $suffix }}-authority}
{{- end }}

{{- if eq .Values.security.mode "cert-manager" }}
{{- $name := include "conclave.name" . }}
{{- $server := list "digital signature" "server auth" }}
{{- $client := list "digital signature" "client auth" }}
{{- if or .Values.gateways.replicas (not .Values.security.issuerRef) }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "conclave.metadata" (list . "certificate" "-self-signed") | nindent 2 }}
spec:
  selfSigned: {}
{{- end }}
{{- if not .Values.security.issuerRef }}
{{- include "conclave.authority" (list . "" (include "conclave.clusterId" .)) }}
{{- end }}

{{- range include "conclave.nodeIds" . | splitList " " }}
{{- $uri := printf "conclave://%s/node/%s" (include "conclave.clusterId" $) . }}
{{- include "conclave.certificate" (list $ (print "-node-" .) (dict "commonName" (print "node-" .) "uris" (list $uri) "usages" $server)) }}
{{- end }}
{{- include "conclave.certificate" (list . "-admin" (dict "commonName" "admin" "usages" $client)) }}
{{- if include "conclave.asksBeforeStop" . }}
{{- include "conclave.certificate" (list . "-stop-check" (dict "commonName" "stop-check" "usages" $client)) }}
{{- end }}
{{- if (.Values.backup).enabled }}
{{- include "conclave.certificate" (list . "-backup-job" (dict "commonName" "backup-job" "usages" $client)) }}
{{- end }}

{{- if .Values.gateways.replicas }}
{{- /* With the nodes' CA, a client that does not check the host's name would take any node for a gateway. */}}
{{- include "conclave.authority" (list . "-listeners" "listeners") }}
{{- $live := lookup "cert-manager.io/v1" "Certificate" .Release.Namespace (print $name "-listener") | dig "spec" "issuerRef" dict }}
{{- if and $live (not .Values.security.listenerIssuerRef) (ne $live.name (print $name "-listeners")) }}
{{- fail (printf "Nothing was changed. The gateways would get a certificate from another CA, which their clients do not trust yet. Upgrade with --set-json 'security.listenerIssuerRef=%s' first. When the clients also trust the ca.crt of the secret %s-listeners-authority, upgrade with --set-json 'security.listenerIssuerRef={\"name\":\"%s-listeners\",\"kind\":\"Issuer\",\"group\":\"cert-manager.io\"}'" (toJson $live) $name $name) }}
{{- end }}
{{- $domain := include "conclave.domain" . }}
{{- $service := print $name "." .Release.Namespace }}
{{- $names := list $name $service (print $service ".svc") (print $name "." $domain) (print "*." $name "-gateways." $domain) }}
{{- include "conclave.certificate" (list . "-gateway" (dict "commonName" "gateway" "uris" (list "conclave://gateway") "usages" $client)) }}
{{- include "conclave.certificate" (list . "-listener" (dict "commonName" $name "dnsNames" (concat $names .Values.gateways.names) "usages" $server)) }}
{{- end }}
{{- end }}
