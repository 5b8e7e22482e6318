{{/* The specification of a member's pod. */}}
{{- define "quorate.memberPod" -}}
{{- $name := include "quorate.name" . }}
{{- $hostNames := list (include "quorate.hostNames" (list . (printf "$(QUORATE_NAME).%s" $name))) (include "quorate.hostNames" (list . (printf "%s-client" $name))) }}
{{- with .Values.settings.hostNames }}{{ $hostNames = append $hostNames (join "," .) }}{{ end }}
{{- include "quorate.pod" . }}
terminationGracePeriodSeconds: 15
{{- with .Values.affinity }}
affinity: {{ toJson . }}
{{- end }}
topologySpreadConstraints:
  {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - maxSkew: 1
    topologyKey: {{ . }}
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        {{- include "quorate.memberLabels" $ | nindent 8 }}
  {{- end }}
containers:
  - name: quorate
    {{- include "quorate.image" . | nindent 4 }}
    command: [sh, /etc/quorate/chart/start.sh]
    envFrom: &shared
      - configMapRef: { name: {{ $name }} }
    env: &variables
      - name: QUORATE_NAME
        valueFrom: { fieldRef: { fieldPath: metadata.name } }
      # The data is in a subdirectory, because the top of a volume belongs to root and may contain lost+found.
      - { name: QUORATE_DATA_DIR, value: /var/lib/quorate/data }
      # Node's compile cache shortens a start. It is on the volume, because the root file system is read-only.
      - { name: NODE_COMPILE_CACHE, value: /var/lib/quorate/compile-cache }
      - { name: QUORATE_CONFIG, value: /etc/quorate/chart/node.json }
      - { name: QUORATE_OPERATOR_TOKEN_FILE, value: /etc/quorate/operator/operator-token }
      # To prevent DNS rebinding, the HTTP port answers only under the names that it knows.
      - { name: QUORATE_HOST_NAMES, value: {{ join "," $hostNames | quote }} }
      - { name: PEER_ADDRESS, value: "$(QUORATE_NAME).{{ include "quorate.domain" . }}:7501" }
    ports:
      - { name: peer, containerPort: 7501 }
      - { name: metrics, containerPort: 2381 }
      {{- range $port, $number := include "quorate.clientPorts" . | fromYaml }}
      - { name: {{ $port }}, containerPort: {{ $number }} }
      {{- end }}
    # A pod without data starts to listen only after the other members have accepted it.
    startupProbe:
      httpGet: { path: "/livez", port: metrics }
      periodSeconds: 2
      failureThreshold: 300
    livenessProbe:
      httpGet: { path: "/livez", port: metrics }
      periodSeconds: 10
      timeoutSeconds: 5
    # A pod is ready only when it votes in every service, so a rolling update waits for that before it restarts the next.
    readinessProbe:
      httpGet: { path: "/readyz", port: metrics }
      periodSeconds: 2
      timeoutSeconds: 5
    resources: {{ toJson .Values.resources }}
    volumeMounts: &mounts
      - { name: data, mountPath: /var/lib/quorate }
      - { name: chart, mountPath: /etc/quorate/chart }
      - { name: operator, mountPath: /etc/quorate/operator }
      {{- if include "quorate.tls" . }}
      - { name: tls, mountPath: /etc/quorate/tls }
      {{- end }}
      {{- range $index, $secret := .Values.secretMounts }}
      - { name: secret-{{ $index }}, mountPath: /etc/quorate/secrets/{{ $secret }} }
      {{- end }}
{{- if .Values.restore }}
initContainers:
  - name: restore
    {{- include "quorate.image" . | nindent 4 }}
    command: [sh, /etc/quorate/chart/wait-for-restore.sh]
    envFrom: *shared
    env: *variables
    resources: {{ toJson .Values.resources }}
    volumeMounts: *mounts
{{- end }}
volumes:
  - { name: chart, configMap: { name: {{ $name }}-files } }
  - {{ include "quorate.secretVolume" (list "operator" (include "quorate.tokenSecret" .)) }}
  {{- if include "quorate.tls" . }}
  - {{ include "quorate.secretVolume" (list "tls" (include "quorate.memberSecret" .)) }}
  {{- end }}
  {{- range $index, $secret := .Values.secretMounts }}
  - {{ include "quorate.secretVolume" (list (printf "secret-%d" $index) $secret) }}
  {{- end }}
{{- end }}

{{/* Changes whenever the members have to restart. It includes the settings, because a node reads them only at its start. */}}
{{- define "quorate.podChecksum" -}}
{{ list (include "quorate.memberPod" .) (include "quorate.settings" .) .Values.podAnnotations | toJson | sha256sum }}
{{- end }}
