# A cluster of three nodes. docs/guides/containers.md has the commands.
apiVersion: v1
kind: Service
metadata: { name: grapevine-peers }
spec:
  clusterIP: None
  # A new node is not ready until this name has led it to its cluster, or to itself.
  publishNotReadyAddresses: true
  selector: { app: grapevine }
  ports: [{ name: gossip, port: 7946 }]
---
apiVersion: v1
kind: Service
metadata: { name: grapevine }
spec:
  selector: { app: grapevine }
  ports:
    - { name: dns-udp, port: 53, targetPort: 5353, protocol: UDP }
    - { name: dns-tcp, port: 53, targetPort: 5353, protocol: TCP }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: grapevine }
spec:
  serviceName: grapevine-peers
  replicas: 3
  # A pod that has lost its store waits for the others, so they must not wait for it.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: grapevine } }
  template:
    metadata: { labels: { app: grapevine } }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 10053, fsGroup: 10053, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: grapevine
          image: grapevine:0.3.0
          args:
            - serve
            - --dns=0.0.0.0:5353
            - --http=0.0.0.0:8053
            - --data=/data/store
            - --zones=/data/zones
            - --key-file=/key/cluster.key
            - --join=grapevine-peers
            - --absence-timeout=5m
          env: [{ name: GRAPEVINE_CONTROL, value: /data/store }]
          # The service keeps sending queries to a terminating pod until every kube-proxy has noticed.
          lifecycle: { preStop: { sleep: { seconds: 10 } } }
          readinessProbe: { httpGet: { path: /readyz, port: 8053 }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /livez, port: 8053 }, failureThreshold: 6 }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          volumeMounts: [{ name: data, mountPath: /data }, { name: key, mountPath: /key, readOnly: true }]
      volumes: [{ name: key, secret: { secretName: grapevine, defaultMode: 0440 } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
