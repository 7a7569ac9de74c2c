# 'kubectl drain' stops one node at a time, in all data centres together. The next one has to wait until the
# node before has caught up.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: suanpan
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: suanpan}
---
# Gives each pod its name. The nodes need the names before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: suanpan
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: suanpan}
  ports:
    - {name: tls, port: <%port%>}
# <%#zones%>
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: suanpan-zone-<%number%>
spec:
  serviceName: suanpan
  replicas: <%replicas%>
  # A new cluster begins only when all its nodes run.
  podManagementPolicy: Parallel
  # With RollingUpdate, each data centre would restart a node at the same time.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: suanpan, zone: "<%number%>"}
  template:
    metadata:
      labels: {app: suanpan, zone: "<%number%>"}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: "<%dataCentre%>"}
      # Two nodes on one machine would fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: suanpan}
      # After SIGTERM the node hands its leadership over, syncs its disk, and ends.
      terminationGracePeriodSeconds: 30
      securityContext: {runAsUser: 10001, runAsGroup: 10001, fsGroup: 10001, runAsNonRoot: true}
      volumes:
        - name: configuration
          projected:
            defaultMode: 0440
            sources:
              - configMap:
                  name: suanpan
                  items:
                    # <%#pods%>
                    - {key: node-<%node.id%>.yaml, path: <%name%>/node.yaml}
                    # <%/pods%>
              - secret:
                  name: suanpan-certificates
                  items:
                    - {key: ca.pem, path: certificates/ca.pem}
                    - {key: revoked.pem, path: certificates/revoked.pem}
                    # <%#pods%>
                    - {key: node-<%node.id%>.pem, path: certificates/node-<%node.id%>.pem}
                    - {key: node-<%node.id%>.key, path: certificates/node-<%node.id%>.key}
                    # <%/pods%>
      containers:
        - name: node
          image: "<%image%>"
          # Kubernetes replaces $(POD) with the name of the pod.
          command: [suanpan, node, --config, /etc/suanpan/$(POD)/node.yaml]
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: tls, containerPort: <%port%>}
          volumeMounts:
            - {name: disk, mountPath: /var/lib/suanpan}
            - {name: configuration, mountPath: /etc/suanpan, readOnly: true}
          # Ready means that the node has caught up with all its shards. A node that is not ready needs time
          # or an operator, but no restart. So there is no livenessProbe.
          readinessProbe:
            exec: {command: ["curl", "-fsS", "http://127.0.0.1:<%adminPort%>/healthz"]}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            requests: {cpu: "1", memory: 1Gi}
  volumeClaimTemplates:
    - metadata:
        name: disk
      spec:
        accessModes: [ReadWriteOnce]
        # docs/operating/deployment.md, "Retention", says how much your payments need.
        resources:
          requests: {storage: 100Gi}
# <%/zones%>
