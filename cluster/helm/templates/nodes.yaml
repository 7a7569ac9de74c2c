{{- $zones := (include "suanpan.fixed" . | fromJson).zones }}
{{- $labels := include "suanpan.labels" (list . "node") }}
# Gives each pod its name. The nodes and the bootstrap Job need the names before the pods are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- $labels | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: suanpan, app.kubernetes.io/instance: {{ quote .Release.Name }}}
  ports:
    - {name: nodes, port: 7401, targetPort: nodes}
    - {name: metrics, port: 7421, targetPort: metrics}
---
# Every planned stop is an eviction, so this keeps every quorum. With maxUnavailable, a StatefulSet would not be counted
# between the deletion of its pod and the next one.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- $labels | nindent 4 }}
spec:
  minAvailable: {{ sub .Values.nodes 1 }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
{{- range $index := until (int .Values.nodes) }}
{{- $id := add1 $index }}
{{- $name := print $.Release.Name "-node-" $id }}
{{- $zone := index $zones (mod $index (len $zones)) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
data:
  node.yaml: |
    version: 1
    node: {{ $id }}
    listen: 0.0.0.0:7401
    adminPort: 7411
    metrics: 0.0.0.0:7421
    data: /var/lib/suanpan/data
    certificate: node-{{ $id }}.pem
    key: node-{{ $id }}.key
    authority: ca.pem
    revoked: revoked.pem
    {{- if $.Values.node.allowFaults }}
    allowFaults: true
    {{- end }}
---
# One for each node: only so can a pod have its own zone and its own Secret.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  serviceName: {{ $.Release.Name }}
  replicas: 1
  podManagementPolicy: Parallel
  # The operator's pod evicts outdated pods, one at a time.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
      suanpan/node: "{{ $id }}"
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
        suanpan/node: "{{ $id }}"
        suanpan/zone: {{ quote $zone }}
    spec:
      {{- include "suanpan.pod" $ | nindent 6 }}
      automountServiceAccountToken: false
      nodeSelector: {{ merge (dict "topology.kubernetes.io/zone" $zone) $.Values.node.nodeSelector | toJson }}
      tolerations: {{ toJson $.Values.node.tolerations }}
      # No shard has two replicas in one zone, so two nodes may share a machine if they must.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- $labels | nindent 20 }}
      containers:
        - name: node
          {{- include "suanpan.container" $ | nindent 10 }}
          command: [suanpan, node, --config, /etc/suanpan/node.yaml, --log-format, {{ $.Values.node.logFormat }}]
          ports:
            - {name: nodes, containerPort: 7401}
            - {name: metrics, containerPort: 7421}
          # Ready means that the next node may stop. A node that is not ready needs time or a person, but no restart. So
          # there is no liveness probe.
          readinessProbe:
            httpGet: {path: /healthz, port: metrics}
            initialDelaySeconds: {{ add $.Values.dnsCacheSeconds 3 }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{ toJson $.Values.node.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/suanpan}
            - {name: files, mountPath: /etc/suanpan, readOnly: true}
      volumes:
        - name: files
          projected:
            defaultMode: 0440
            sources: [{configMap: {name: {{ $name }}}}, {secret: {name: {{ $name }}}}]
  {{- include "suanpan.claim" (list $ $name "node") | nindent 2 }}
{{- end }}
