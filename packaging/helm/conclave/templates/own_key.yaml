{{/*
The pods of a StatefulSet share one template, so the template names no node's secret. This policy puts each pod's own
secret into its volume, while the API server creates the pod.

Helm creates the policy after the StatefulSet, and each API server learns of it a little later. A pod without its secret
would never start, and nothing would replace it. So the template has a finalizer that is not valid for a pod, which the
policy removes. Until the policy works, the API server refuses the pods with that text, and the StatefulSet tries again.

The policy also meets the templates of other revisions, during a rollout or rollback. So it depends on no value but
the name, and ignores pods without the finalizer.
*/}}
{{- define "conclave.keyFinalizer" }}admission-policy-has-not-given-this-pod-its-key{{ end }}

{{- if ne .Values.security.mode "open" }}
{{- $api := "admissionregistration.k8s.io/v1" }}
{{- if semverCompare "<1.36.0-0" .Capabilities.KubeVersion.Version }}
{{- $api = print $api "beta1" }}
{{- if not (.Capabilities.APIVersions.Has (print $api "/MutatingAdmissionPolicy")) }}
{{- fail (printf "Nothing was changed. A MutatingAdmissionPolicy gives each pod its own key, and Kubernetes %s does not serve that kind. Upgrade Kubernetes to 1.36 first. With 1.34 or 1.35, you can instead start the API servers with --feature-gates=MutatingAdmissionPolicy=true --runtime-config=%s=true. For 'helm template', give your version with --kube-version" .Capabilities.KubeVersion.Version $api) }}
{{- end }}
{{- end }}
{{- $name := include "conclave.name" . }}
{{- $finalizer := include "conclave.keyFinalizer" . | squote }}
{{- /* Both objects belong to no namespace. */}}
{{- $metadata := omit (include "conclave.metadata" (list . "node" (print "." .Release.Namespace)) | fromYaml) "namespace" }}
---
apiVersion: {{ $api }}
kind: MutatingAdmissionPolicy
metadata: {{ toJson $metadata }}
spec:
  failurePolicy: Fail
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}
    namespaceSelector:
      matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}
    objectSelector:
      matchLabels:
        {{- include "conclave.selector" (list . "node") | nindent 8 }}
  matchConditions:
    - name: lacks-its-key
      expression: has(object.metadata.finalizers) && {{ $finalizer }} in object.metadata.finalizers
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          [JSONPatch{
            op: 'replace',
            path: '/spec/volumes/' + string(object.spec.volumes.map(v, v.name).indexOf('keys')) + '/projected/sources/0/secret/name',
            value: '{{ $name }}-node-' + object.metadata.labels['apps.kubernetes.io/pod-index']
          }, JSONPatch{
            op: 'remove',
            path: '/metadata/finalizers/' + string(object.metadata.finalizers.indexOf({{ $finalizer }}))
          }]
---
apiVersion: {{ $api }}
kind: MutatingAdmissionPolicyBinding
metadata: {{ toJson $metadata }}
spec:
  policyName: {{ $metadata.name }}

{{- /* Without the right to create such objects, Helm would fail only after the StatefulSet has begun to stop a node. */}}
{{- if and .Release.IsUpgrade (not (lookup $api "MutatingAdmissionPolicyBinding" "" $metadata.name)) }}
---
apiVersion: {{ $api }}
kind: MutatingAdmissionPolicyBinding
metadata:
  name: {{ $metadata.name }}.rights-check
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-2"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  policyName: {{ $metadata.name }}.none # so it has no effect
{{- end }}
{{- end }}
