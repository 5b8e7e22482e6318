{{- /* Generates the Secrets that the user has not supplied. An upgrade keeps those that exist, and recreates deleted ones. */}}
{{- $name := include "quorate.name" . }}
{{- if not .Values.operatorTokenSecret }}
{{- $token := lookup "v1" "Secret" .Release.Namespace (include "quorate.tokenSecret" .) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "quorate.metadata" (list . "-operator") | nindent 2 }}
data:
  operator-token: {{ dig "data" "operator-token" (randAlphaNum 64 | b64enc) $token }}
{{- end }}

{{- if ne (empty .Values.tls.memberSecret) (empty .Values.tls.clientSecret) }}
{{- fail "give both tls.memberSecret and tls.clientSecret, because one authority must sign both certificates" }}
{{- end }}
{{- if and .Values.tls.memberSecret (not (include "quorate.tls" .)) }}
{{- fail "tls.memberSecret has no effect without TLS: set tls.enabled=true" }}
{{- end }}

{{- if and (include "quorate.tls" .) (not .Values.tls.memberSecret) }}
{{- $saved := (lookup "v1" "Secret" .Release.Namespace (printf "%s-ca" $name)).data }}
{{- $ca := "" }}
{{- if $saved }}
{{- $ca = buildCustomCert (get $saved "tls.crt") (get $saved "tls.key") }}
{{- else }}
{{- $ca = genCAWithKey (printf "%s authority" $name) 3650 (genPrivateKey "ecdsa") }}
{{- end }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  {{- include "quorate.metadata" (list . "-ca") | nindent 2 }}
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}

{{- /* The members share one certificate. It names all nine possible members, so that growing needs no new one. */}}
{{- $hosts := printf "localhost,%s" (include "quorate.hostNames" (list . (printf "%s-client" $name))) | splitList "," }}
{{- range until 9 }}
{{- $pod := printf "%s-%d" $name . }}
{{- $hosts = concat $hosts (list $pod) (include "quorate.hostNames" (list $ (printf "%s.%s" $pod $name)) | splitList ",") }}
{{- end }}
{{- range $role := list "member" "client" }}
{{- $data := (lookup "v1" "Secret" $.Release.Namespace (printf "%s-%s-tls" $name $role)).data }}
{{- if not (and $saved $data) }}
{{- $isMember := eq $role "member" }}
{{- $issued := genSignedCertWithKey $role ($isMember | ternary (list "127.0.0.1") list) ($isMember | ternary $hosts (list "client")) 365 $ca (genPrivateKey "ecdsa") }}
{{- $data = dict "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key) "ca.crt" (b64enc $ca.Cert) }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  {{- include "quorate.metadata" (list $ (printf "-%s-tls" $role)) | nindent 2 }}
  # A hook is not part of a revision, so `helm rollback` cannot put back a certificate that is about to expire.
  annotations: { helm.sh/hook: "pre-install,pre-upgrade" }
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
