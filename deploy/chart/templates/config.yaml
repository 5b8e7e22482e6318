{{- $name := include "quorate.name" . }}
{{- $earlier := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $founders := list }}
{{- range until 3 }}
{{- $founders = append $founders (printf "%s-%d=%s-%d.%s:7501" $name . $name . (include "quorate.domain" $)) }}
{{- end }}
# A container reads these values when it starts, so a change here does not restart the members that are running.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
data:
  FOUNDERS: {{ join "," $founders }}
  MEMBERS: {{ include "quorate.addresses" (list . 7501) }}
  # Becomes true at the first upgrade that finds a ready member, and stays true. See start.sh for its effect.
  FOUNDED: {{ or .Values.founded (eq (dig "data" "FOUNDED" "" $earlier) "true") (gt (dig "status" "readyReplicas" 0 $running | int) 0) | quote }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "quorate.metadata" (list . "-files") | nindent 2 }}
data:
  node.json: |
    {{- include "quorate.settings" . | nindent 4 }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
