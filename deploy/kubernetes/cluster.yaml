# A three-node Quorate cluster with mutual TLS. It needs the Secret `quorate-tls`; see docs/cluster/containers.md.

# Gives each member a stable DNS name.
apiVersion: v1
kind: Service
metadata:
  name: quorate-peers
spec:
  clusterIP: None
  # No member is ready until a majority can reach each other.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: quorate }
  ports:
    - { name: native, port: 7410, targetPort: native }
    - { name: http, port: 7411, targetPort: http }
---
# The address for clients. It routes only to members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  selector: { app.kubernetes.io/name: quorate }
  ports:
    - { name: native, port: 7410, targetPort: native }
    - { name: etcd, port: 7412, targetPort: etcd }
---
# Keeps a majority running while machines are drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: quorate }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate-peers
  # Changing this number does not change the Raft membership.
  replicas: 3
  # The default would wait for the first member to be ready, which needs a second member.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: { app.kubernetes.io/name: quorate }
  template:
    metadata:
      labels: { app.kubernetes.io/name: quorate }
    spec:
      automountServiceAccountToken: false
      # A Service named `quorate` would otherwise inject QUORATE_* variables.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: quorate }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: quorate }
      containers:
        - name: quorate
          image: registry.example/quorate:0.1.0
          env:
            - name: QUORATE_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: { fieldPath: metadata.namespace }
            - name: PEERS_DOMAIN
              value: quorate-peers.$(POD_NAMESPACE).svc
            - name: QUORATE_ADVERTISE
              value: $(QUORATE_NAME).$(PEERS_DOMAIN):7410
            - name: QUORATE_INITIAL_CLUSTER
              value: quorate-0=quorate-0.$(PEERS_DOMAIN):7410,quorate-1=quorate-1.$(PEERS_DOMAIN):7410,quorate-2=quorate-2.$(PEERS_DOMAIN):7410
            - name: QUORATE_TLS
              value: /run/quorate/tls
            # Set to "true" to let Prometheus scrape /metrics without a client certificate.
            - name: QUORATE_PUBLIC_METRICS
              value: "false"
            # All data is in memory. Raise the quota, the heap and the memory limit together.
            - name: QUORATE_QUOTA_BYTES
              value: 256MiB
            - name: NODE_OPTIONS
              value: --max-old-space-size=1536
          resources:
            requests: { cpu: 500m, memory: 2Gi }
            # There is no CPU limit, because throttling delays heartbeats and causes elections.
            limits: { memory: 2Gi }
          ports:
            - { name: native, containerPort: 7410 }
            - { name: http, containerPort: 7411 }
            - { name: etcd, containerPort: 7412 }
          # A node loads its data before it opens its ports.
          startupProbe:
            httpGet: { path: /health, port: http, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          # /health does not depend on a majority, so losing the majority does not restart the survivors.
          livenessProbe:
            httpGet: { path: /health, port: http, scheme: HTTPS }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: http, scheme: HTTPS }
            periodSeconds: 2
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/quorate }
            - { name: tls, mountPath: /run/quorate/tls, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tls
          secret: { secretName: quorate-tls, defaultMode: 0440 }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
