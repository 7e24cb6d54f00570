# An application that embeds a CRDT store, such as deploy/application/server.mjs. It needs the Secret `shop-data-key`;
# see docs/cluster/containers.md.

# The seed: one DNS name that resolves to all pods.
apiVersion: v1
kind: Service
metadata:
  name: shop-peers
spec:
  clusterIP: None
  # A pod becomes ready only after it has found its peers.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: shop }
  ports:
    - { name: data-tcp, port: 7600, protocol: TCP }
    - { name: data-udp, port: 7600, protocol: UDP }
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector: { app.kubernetes.io/name: shop }
  ports:
    - { name: http, port: 80, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: shop }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  # At least the store's `replicas`.
  replicas: 3
  # Start a new pod before stopping an old one, so that the old one has a peer to hand its data to.
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  minReadySeconds: 5
  selector:
    matchLabels: { app.kubernetes.io/name: shop }
  template:
    metadata:
      labels: { app.kubernetes.io/name: shop }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # Covers the preStop delay (5 s), the HTTP shutdown (5 s) and node.stop() (handoffTimeoutMs, 20 s, plus 10 s).
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          # Spread each revision separately, so that the pods are still spread when the old ones are gone.
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: { app.kubernetes.io/name: shop }
      containers:
        - name: shop
          image: registry.example/shop:1.0.0
          # Start Node.js directly. npm and shells do not reliably pass SIGTERM on.
          command: [node, server.mjs]
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: { fieldPath: status.podIP }
            - name: SEED
              value: shop-peers:7600
            - name: DATA_DIR
              value: /var/lib/shop/data
            - name: QUORATE_DATA_KEY_FILE
              value: /run/quorate/key/data.key
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 512Mi }
          ports:
            - { name: http, containerPort: 3000 }
            - { name: data-tcp, containerPort: 7600, protocol: TCP }
            - { name: data-udp, containerPort: 7600, protocol: UDP }
          startupProbe:
            httpGet: { path: /health, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 150
          livenessProbe:
            httpGet: { path: /health, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /ready, port: http }
            periodSeconds: 2
            timeoutSeconds: 5
          lifecycle:
            # Keep serving until the Service has stopped routing to this pod. Needs Kubernetes 1.30 or later.
            preStop:
              sleep: { seconds: 5 }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/shop }
            - { name: key, mountPath: /run/quorate/key, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        # Survives a restart of the container, but not the deletion of the pod.
        - name: data
          emptyDir: {}
        - name: key
          secret: { secretName: shop-data-key, defaultMode: 0440 }
        - name: tmp
          emptyDir: {}
