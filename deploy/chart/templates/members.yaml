{{- $name := include "quorate.name" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .Values.members }}
  # Start all pods at once. Started alone, the first member would have no majority and would never become ready.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.updateStrategy }}
    {{- if eq .Values.updateStrategy "RollingUpdate" }}
    # This is the default. But Helm removes only fields that it has set, and Kubernetes refuses this one beside OnDelete.
    rollingUpdate: { partition: 0 }
    {{- end }}
  selector:
    matchLabels:
      {{- include "quorate.memberLabels" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "quorate.memberLabels" . | nindent 8 }}
      annotations:
        checksum/pod: {{ include "quorate.podChecksum" . | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "quorate.memberPod" . | nindent 6 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ quote .Values.storage.size }} }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "quorate.memberLabels" . | nindent 6 }}
