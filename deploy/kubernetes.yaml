# Three members of a cluster, each with a volume of its own:
#   openssl rand -hex 32 | kubectl create secret generic quorate --from-file=operator-token=/dev/stdin
#   kubectl apply -f deploy/kubernetes.yaml
# Clients in the same namespace use http://quorate-client:2379. A pod that loses its volume joins as a new member, which
# replaces its former one. See docs/operating/deployment.md for certificates.
apiVersion: v1
kind: Service
metadata:
  name: quorate
  labels: { app: quorate }
spec:
  # Gives each pod a stable DNS name: quorate-0.quorate, quorate-1.quorate, quorate-2.quorate.
  clusterIP: None
  # Publish pods before they are ready, because members must reach each other to become ready.
  publishNotReadyAddresses: true
  selector: { app: quorate }
  ports:
    - { name: http, port: 7500 }
    - { name: peer, port: 7501 }
    - { name: etcd, port: 7502 }
---
apiVersion: v1
kind: Service
metadata:
  name: quorate-client
  labels: { app: quorate }
spec:
  selector: { app: quorate }
  ports:
    - { name: etcd, port: 2379, targetPort: etcd }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: quorate }
---
# Restricts access to the peer port. Without certificates, every host that reaches it can act as a member.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: quorate
spec:
  podSelector:
    matchLabels: { app: quorate }
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: { app: quorate }
    - from:
        - podSelector: {}
      ports:
        - { port: etcd }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate
  replicas: 3
  # Start all pods at once. Started alone, the first member would have no majority and would never become ready.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: quorate }
  template:
    metadata:
      labels: { app: quorate }
    spec:
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: quorate }
      containers:
        - name: quorate
          image: quorate:latest
          imagePullPolicy: IfNotPresent
          args: [serve]
          env:
            - name: QUORATE_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: QUORATE_CLUSTER
              value: quorate-0=quorate-0.quorate:7501,quorate-1=quorate-1.quorate:7501,quorate-2=quorate-2.quorate:7501
            - { name: QUORATE_SERVICES, value: etcd }
            - { name: QUORATE_QUOTA_MEMORY_BYTES, value: "536870912" }
            - { name: QUORATE_REJOIN, value: "true" }
            - { name: QUORATE_INSECURE, value: "true" }
          ports:
            - { name: http, containerPort: 7500 }
            - { name: peer, containerPort: 7501 }
            - { name: etcd, containerPort: 7502 }
          # A pod without data starts to listen only after the other members have accepted it.
          # A restart would not help a pod that waits for a majority, so these two probes only check that it responds.
          startupProbe:
            httpGet: { path: "/livez?exclude=serializable_read", port: etcd }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: "/livez?exclude=serializable_read", port: etcd }
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: etcd }
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            # Allow three times the member's memory quota, plus 512 MiB.
            requests: { cpu: 500m, memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            - { name: operator, mountPath: /etc/quorate, readOnly: true }
      volumes:
        - name: operator
          # 288 is the file mode 0440, which lets the pod's fsGroup read the secret.
          secret: { secretName: quorate, defaultMode: 288 }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            # Allow at least four times the storage quota of 2 GiB, plus 512 MiB.
            storage: 10Gi
