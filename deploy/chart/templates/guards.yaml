{{- /* Refuses the changes that would break a running cluster. `lookup` finds nothing under `helm template`. */}}
{{- $name := include "quorate.name" . }}
{{- $why := "the stopped pods would still count as voters, so the cluster could lose its quorum. To get a smaller cluster, restore a backup into a new release" }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $members := int .Values.members }}
{{- /* The volumes outlive `helm uninstall`, so a further member's claim also shows that the cluster was larger. */}}
{{- $claim := printf "data-%s-%d" $name $members }}
{{- if or (gt (dig "spec" "replicas" 0 $running | int) $members) (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim) }}
{{- fail (printf "%s cannot shrink to %d members (see the pod %s-%d and its claim %s): %s" $name $members $name $members $claim $why) }}
{{- end }}

{{- $settings := include "quorate.installedSettings" . }}
{{- /* A release that is rendered without the API server may be running without TLS. It shows by being an upgrade, or by supplying its own operator token. */}}
{{- if and (or .Release.IsUpgrade .Values.operatorTokenSecret) (not (or $settings .Values.tls.memberSecret (hasKey .Values.tls "enabled"))) }}
{{- fail (printf "with %s, also set tls.enabled, because Argo CD and helm template cannot see whether the cluster already runs without TLS: true for a new cluster or one with TLS, or false to keep one that has none" (.Release.IsUpgrade | ternary "an upgrade" "operatorTokenSecret")) }}
{{- end }}

{{- /* The members refuse these settings too, but only when the first of them has been restarted. */}}
{{- if has "documents" .Values.services }}
{{- $own := .Values.settings }}
{{- if not (or $own.documentsKeyFile $own.documentsJwksUrl $own.documentsAuthenticateUrl (has (toString $own.documentsAnonymous) (list "true" "yes" "1"))) }}
{{- fail "documents need a way to decide who gets in: set settings.documentsKeyFile, settings.documentsJwksUrl or settings.documentsAuthenticateUrl. To let everybody read, change and empty all documents, set settings.documentsAnonymous=true" }}
{{- end }}
{{- range $setting, $needed := dict "documentsJwksUrl" "documentsTokenAudience" "documentsAuthenticateUrl" "documentsHookKeyFile" }}
{{- if and (get $own $setting) (not (get $own $needed)) }}
{{- fail (printf "settings.%s needs settings.%s: see docs/reference/settings.md" $setting $needed) }}
{{- end }}
{{- end }}
{{- end }}

{{- if gt (dig "status" "readyReplicas" 0 $running | int) 0 }}
{{- if and $settings (eq (hasKey (fromJson $settings) "certFile") (include "quorate.tls" . | empty)) }}
{{- fail "tls.enabled cannot change while the cluster runs, because the first restarted member could not reach the others: keep the value, or uninstall the release (which keeps the data) and install it again" }}
{{- end }}
{{- end }}

{{- /*
A rolling update restarts the pods from the highest number down, and waits for each. But it does not look at the pods
with lower numbers (kubernetes/kubernetes#96218), so we count those that are down. The pods outlive the StatefulSet
while the volumes are being enlarged.
*/}}
{{- if eq .Values.updateStrategy "RollingUpdate" }}
{{- $size := dig "spec" "replicas" $members $running | int }}
{{- $down := list }}
{{- range until $size }}
{{- $podName := printf "%s-%d" $name . }}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if or (not $isReady) (dig "metadata" "deletionTimestamp" "" $pod) }}
{{- $down = append $down $podName }}
{{- else if and (ge (len $down) (div $size 2)) (ne (dig "metadata" "annotations" "checksum/pod" "" $pod) (include "quorate.podChecksum" $)) }}
{{- fail (printf "this upgrade would restart %s while %s %s not ready, and the cluster would lose its majority: upgrade when all members are ready. If a member needs this change to recover, upgrade with --set updateStrategy=OnDelete, delete its pod, and upgrade with --set updateStrategy=RollingUpdate once it is ready" $podName (join " and " $down) (eq (len $down) 1 | ternary "is" "are")) }}
{{- end }}
{{- end }}
{{- end }}

{{- if .Values.admissionPolicy }}
{{- $policy := printf "%s.%s.no-shrinking" $name .Release.Namespace }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $policy }}
  # Keep the policy during a rollback to a revision without it, which might otherwise be the one that shrinks the cluster.
  annotations: { helm.sh/resource-policy: keep }
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ $name }}]
  validations:
    # A Scale object omits `replicas` when it is 0.
    - expression: object.spec.?replicas.orValue(0) >= oldObject.spec.?replicas.orValue(0)
      message: {{ printf "%s cannot shrink: %s" $name $why | quote }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $policy }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  policyName: {{ $policy }}
  validationActions: [Deny]
{{- end }}
