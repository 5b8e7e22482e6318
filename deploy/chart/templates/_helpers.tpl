{{/* The name of the StatefulSet, and the prefix of all other names. The release `quorate` has pods named quorate-0 and so on. */}}
{{- define "quorate.name" -}}
{{- contains "quorate" .Release.Name | ternary .Release.Name (printf "%s-quorate" .Release.Name) | trunc 45 | trimSuffix "-" -}}
{{- end }}

{{/* The labels of every pod in this release, including the backup job's. */}}
{{- define "quorate.labels" -}}
app.kubernetes.io/name: quorate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "quorate.memberLabels" -}}
{{ include "quorate.labels" . }}
app.kubernetes.io/component: member
{{- end }}

{{/* The metadata of an object. The argument is a list of the chart's context and a suffix for the name. */}}
{{- define "quorate.metadata" -}}
{{- $root := first . -}}
name: {{ include "quorate.name" $root }}{{ last . }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "quorate.labels" $root | nindent 2 }}
{{- end }}

{{/* The DNS domain in which each pod has a name. */}}
{{- define "quorate.domain" -}}
{{ include "quorate.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "quorate.clientHost" -}}
{{ include "quorate.name" . }}-client.{{ .Release.Namespace }}.svc
{{- end }}

{{/* All DNS names of a Service or pod, separated by commas. The argument is a list of the chart's context and the shortest name. */}}
{{- define "quorate.hostNames" -}}
{{- $root := first . -}}
{{- $inNamespace := printf "%s.%s" (last .) $root.Release.Namespace -}}
{{ last . }},{{ $inNamespace }},{{ $inNamespace }}.svc,{{ $inNamespace }}.svc.{{ $root.Values.clusterDomain }}
{{- end }}

{{/* One port of every member, separated by commas. The argument is a list of the chart's context and the port. */}}
{{- define "quorate.addresses" -}}
{{- $root := first . -}}
{{- range $ordinal := until (int $root.Values.members) -}}
{{ if $ordinal }},{{ end }}{{ include "quorate.name" $root }}-{{ $ordinal }}.{{ include "quorate.domain" $root }}:{{ last $ }}
{{- end -}}
{{- end }}

{{/* The configuration file of the installed release. It is empty before the installation, and under `helm template`. */}}
{{- define "quorate.installedSettings" -}}
{{ dig "data" "node.json" "" (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-files" (include "quorate.name" .))) }}
{{- end }}

{{/* "true" if the cluster uses TLS, and otherwise empty. Without `tls.enabled`, an installed release keeps what it has. */}}
{{- define "quorate.tls" -}}
{{- if hasKey .Values.tls "enabled" -}}
  {{- if .Values.tls.enabled }}true{{ end -}}
{{- else -}}
  {{- $installed := include "quorate.installedSettings" . -}}
  {{- if or (not $installed) (hasKey (fromJson $installed) "certFile") }}true{{ end -}}
{{- end -}}
{{- end }}

{{/* The ports for clients, by name. Chubby and documents use the HTTP port. */}}
{{- define "quorate.clientPorts" -}}
http: 7500
etcd: 7502
{{- if has "zookeeper" .Values.services }}
zookeeper: {{ include "quorate.tls" . | empty | ternary 7503 7508 }}
{{- end }}
{{- end }}

{{- define "quorate.tokenSecret" -}}
{{ .Values.operatorTokenSecret | default (printf "%s-operator" (include "quorate.name" .)) }}
{{- end }}

{{- define "quorate.memberSecret" -}}
{{ .Values.tls.memberSecret | default (printf "%s-member-tls" (include "quorate.name" .)) }}
{{- end }}

{{- define "quorate.clientSecret" -}}
{{ .Values.tls.clientSecret | default (printf "%s-client-tls" (include "quorate.name" .)) }}
{{- end }}

{{/* The members' configuration file. It must not depend on `members`, or growing would restart the running pods. */}}
{{- define "quorate.settings" -}}
{{- $own := dict "services" (prepend .Values.services "etcd" | uniq | join ",") "rejoin" true -}}
{{/* The kubelet has no client certificate, so the probes use a port that serves only health checks and metrics. */}}
{{- $_ := set $own "etcdMetricsUrls" "http://0.0.0.0:2381" -}}
{{- if include "quorate.tls" . -}}
  {{- range $file, $names := dict "tls.crt" (list "certFile" "peerCertFile") "tls.key" (list "keyFile" "peerKeyFile") "ca.crt" (list "trustedCaFile" "peerTrustedCaFile") -}}
    {{- range $names }}{{ $_ := set $own . (printf "/etc/quorate/tls/%s" $file) }}{{ end -}}
  {{- end -}}
  {{- $_ := set $own (.Values.tls.clientCertAuth | ternary "clientCertAuth" "allowAnonymous") true -}}
{{- else -}}
  {{- $_ := set $own "insecure" true -}}
{{- end -}}
{{- $reserved := concat (keys $own) (list "name" "dataDir" "host" "cluster" "join" "joinAs" "operatorTokenFile" "portBase" "httpPort" "peerPort" "etcdPort" "zookeeperPort" "zookeeperTlsPort") -}}
{{- range keys .Values.settings -}}
  {{- if has . $reserved }}{{ fail (printf "settings.%s is set by the chart itself: remove it, and see values.yaml for the chart's own values" .) }}{{ end -}}
{{- end -}}
{{- merge $own (omit .Values.settings "hostNames") | toPrettyJson -}}
{{- end }}

{{/* What the pods of the members and of the backup job have in common. */}}
{{- define "quorate.pod" -}}
automountServiceAccountToken: false
# Service links are variables such as QUORATE_CLIENT_PORT, which a node would take for settings.
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick .Values "priorityClassName" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{- define "quorate.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end }}

{{- define "quorate.image" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  {{- include "quorate.containerSecurity" . | nindent 2 }}
{{- end }}

{{/* A volume for a Secret. The argument is a list of their names. 288 is the mode 0440, which lets the pod's fsGroup read. */}}
{{- define "quorate.secretVolume" -}}
{ name: {{ first . }}, secret: { secretName: {{ last . | quote }}, defaultMode: 288 } }
{{- end }}
