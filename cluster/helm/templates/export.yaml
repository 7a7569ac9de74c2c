{{- if .Values.export.enabled }}
{{- $name := print .Release.Name "-export" }}
{{- $labels := include "suanpan.labels" (list . "export") }}
# The regulator's exporter. It connects anew at each start, so it knows the present nodes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}
  replicas: 1
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- $labels | nindent 8 }}
    spec:
      {{- include "suanpan.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      nodeSelector: {{ toJson .Values.export.nodeSelector }}
      containers:
        - name: export
          {{- include "suanpan.container" . | nindent 10 }}
          workingDir: /tmp
          command:
            - sh
            - -ec
            - |
              suanpan cluster connect --certificates /etc/suanpan
              {{- $release := .Release.Name }}
              {{- range until (int .Values.nodes) }} \
                --address {{ $release }}-node-{{ add1 . }}-0.{{ $release }}.{{ $.Release.Namespace }}.svc:7401
              {{- end }}
              exec suanpan oversight export --admin 0.0.0.0:7421
          env: [{name: SUANPAN_DIR, value: /var/lib/suanpan/workspace}]
          ports: [{name: metrics, containerPort: 7421}]
          resources: {{ toJson .Values.export.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/suanpan}
            - {name: files, mountPath: /etc/suanpan, readOnly: true}
            - {name: temporary, mountPath: /tmp}
      volumes:
        - {name: temporary, emptyDir: {}}
        - name: files
          secret: {secretName: {{ $name }}, defaultMode: 0440}
  {{- if .Values.export.claim }}
        - {name: data, persistentVolumeClaim: {claimName: {{ quote .Values.export.claim }}}}
  {{- else }}
  {{- include "suanpan.claim" (list . $name "export") | nindent 2 }}
  {{- end }}
{{- end }}
