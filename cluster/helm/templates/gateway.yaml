{{- if .Values.gateway.count }}
{{- $name := print .Release.Name "-gateway" }}
{{- $labels := include "suanpan.labels" (list . "gateway") }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  type: {{ .Values.gateway.serviceType }}
  selector: {{- $labels | nindent 4 }}
  ports:
    - {name: https, port: 7400}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}
  replicas: {{ .Values.gateway.count }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec:
      {{- include "suanpan.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- $labels | nindent 14 }}
      containers:
        - name: gateway
          {{- include "suanpan.container" . | nindent 10 }}
          workingDir: /var/lib/suanpan
          command:
            - sh
            - -ec
            - |
              ln -sfn /etc/suanpan certificates
              ln -sf /etc/suanpan/topology.yaml /etc/suanpan/gateway.yaml /etc/suanpan/rates.csv .
              {{- if .Values.demo.enabled }}
              # The FX provider runs where its file is.
              case $(hostname) in *-0) mkdir -pm 700 gateway && touch gateway/exchanges.sqlite ;; esac
              {{- end }}
              exec suanpan gateway --dir . --host 0.0.0.0 --admin-host 0.0.0.0 ${STORE:+--store "$STORE"}
          env: {{- include "suanpan.storeVariables" . | nindent 12 }}
          ports:
            - {name: https, containerPort: 7400}
            - {name: metrics, containerPort: 7410}
          # One shard without a leader must not take all gateways out of the Service at once.
          readinessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 10
          resources: {{ toJson .Values.gateway.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/suanpan}
            - {name: files, mountPath: /etc/suanpan, readOnly: true}
            - {name: temporary, mountPath: /tmp}
            {{- if .Values.gateway.caSecret }}
            - {name: store-ca, mountPath: /etc/store-ca, readOnly: true}
            {{- end }}
      volumes:
        - {name: temporary, emptyDir: {}}
        {{- with .Values.gateway.caSecret }}
        - {name: store-ca, secret: {secretName: {{ quote . }}}}
        {{- end }}
        - name: files
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: {{ $name }}}
              - configMap: {name: {{ .Release.Name }}-record, items: [{key: topology.yaml, path: topology.yaml}]}
  {{- include "suanpan.claim" (list . $name "gateway") | nindent 2 }}
{{- end }}
