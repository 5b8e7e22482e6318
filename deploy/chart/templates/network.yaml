{{- $ports := include "quorate.clientPorts" . | fromYaml }}
# Gives each pod a stable DNS name.
apiVersion: v1
kind: Service
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
spec:
  clusterIP: None
  # Members must reach each other to become ready, so their names must resolve before they are ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "quorate.memberLabels" . | nindent 4 }}
  ports:
    - { name: peer, port: 7501 }
    {{- range $name, $port := $ports }}
    - { name: {{ $name }}, port: {{ $port }} }
    {{- end }}
---
# Sends each client to one of the ready members.
apiVersion: v1
kind: Service
metadata:
  {{- include "quorate.metadata" (list . "-client") | nindent 2 }}
spec:
  selector:
    {{- include "quorate.memberLabels" . | nindent 4 }}
  ports:
    {{- range $name, $port := $ports }}
    - { name: {{ $name }}, port: {{ $port }} }
    {{- end }}
{{- if .Values.networkPolicy.enabled }}
---
# Keeps other pods away from the peer port. Without TLS, every program that reaches that port can act as a member.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "quorate.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "quorate.memberLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    # Only the members may use every port.
    - from:
        - podSelector:
            matchLabels:
              {{- include "quorate.memberLabels" . | nindent 14 }}
    # The backup job needs only the HTTP port, and its upload container is someone else's program.
    - from:
        - podSelector:
            matchLabels:
              {{- include "quorate.labels" . | nindent 14 }}
      ports:
        - { port: {{ $ports.http }} }
    {{- /* An empty `from` would admit everybody, so an empty list gets no rule at all. */}}
    {{- with .Values.networkPolicy.clients }}
    - from: {{ toJson . }}
      ports:
        {{- range $ports }}
        - { port: {{ . }} }
        {{- end }}
    {{- end }}
    {{- with .Values.networkPolicy.scrapers }}
    # This port has only metrics and health checks. The HTTP port would also let a scraper read and write data.
    - from: {{ toJson . }}
      ports:
        - { port: 2381 }
    {{- end }}
{{- end }}
