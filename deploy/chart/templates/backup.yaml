{{- if .Values.backup.enabled }}
{{- $name := include "quorate.name" . }}
{{- $backup := .Values.backup }}
{{- if not $backup.claimName }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  {{- include "quorate.metadata" (list . "-backups") | nindent 2 }}
  # The backups must outlive the release, because restoring one begins with `helm uninstall`.
  annotations: { helm.sh/resource-policy: keep }
spec:
  accessModes: [ReadWriteOnce]
  {{- with $backup.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: { storage: {{ quote $backup.size }} }
---
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "quorate.metadata" (list . "-backup") | nindent 2 }}
spec:
  schedule: {{ quote $backup.schedule }}
  # A job that hangs must not hold up all later backups.
  concurrencyPolicy: Replace
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels:
            {{- include "quorate.labels" . | nindent 12 }}
            app.kubernetes.io/component: backup
        spec:
          {{- include "quorate.pod" . | nindent 10 }}
          restartPolicy: Never
          {{- /* The upload has to wait for the backup, so in that case the backup is an init container. */}}
          {{ empty $backup.upload | ternary "containers" "initContainers" }}:
            - name: backup
              {{- include "quorate.image" . | nindent 14 }}
              command: [sh, /etc/quorate/chart/backup.sh]
              args:
                - --endpoints={{ include "quorate.addresses" (list . 7500) }}
                - --operator-token-file=/etc/quorate/operator/operator-token
                {{- if include "quorate.tls" . }}
                - --cacert=/etc/quorate/tls/ca.crt
                - --cert=/etc/quorate/tls/tls.crt
                - --key=/etc/quorate/tls/tls.key
                {{- end }}
              env:
                - { name: KEEP, value: {{ int $backup.keep | quote }} }
              resources: {{ toJson $backup.resources }}
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: chart, mountPath: /etc/quorate/chart }
                - { name: operator, mountPath: /etc/quorate/operator }
                {{- if include "quorate.tls" . }}
                - { name: tls, mountPath: /etc/quorate/tls }
                {{- end }}
          {{- with $backup.upload }}
          {{- $defaults := dict "name" "upload" "securityContext" (include "quorate.containerSecurity" $ | fromYaml) }}
          {{- $mounts := list (dict "name" "backups" "mountPath" "/backups" "readOnly" true) }}
          containers:
            - {{ mergeOverwrite $defaults . (dict "volumeMounts" $mounts) | toJson }}
          {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: {{ $backup.claimName | default (printf "%s-backups" $name) | quote }} }
            - { name: chart, configMap: { name: {{ $name }}-files } }
            - {{ include "quorate.secretVolume" (list "operator" (include "quorate.tokenSecret" .)) }}
            {{- if include "quorate.tls" . }}
            - {{ include "quorate.secretVolume" (list "tls" (include "quorate.clientSecret" .)) }}
            {{- end }}
{{- end }}
