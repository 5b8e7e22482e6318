{{- if .Values.monitoring.podMonitor }}
# A PodMonitor also finds pods that are not ready, which is when their metrics matter most.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
    {{- range $key, $value := .Values.monitoring.labels }}
    {{ $key }}: {{ quote $value }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "quorate.memberLabels" . | nindent 6 }}
  podMetricsEndpoints:
    # This port needs no client certificate, which would also give Prometheus access to the data.
    - port: metrics
      interval: 15s
      # Name each member by its pod, because its IP address changes at every restart.
      relabelings:
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
{{- end }}
{{- with .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "quorate.metadata" (list $ "") | nindent 2 }}
    {{- range $key, $value := $.Values.monitoring.labels }}
    {{ $key }}: {{ quote $value }}
    {{- end }}
spec:
  {{- nindent 2 . }}
{{- end }}
