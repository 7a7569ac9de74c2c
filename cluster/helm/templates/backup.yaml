{{- if .Values.backup.enabled }}
{{- $name := print .Release.Name "-backup" }}
{{- $labels := include "suanpan.labels" (list . "backup") }}
# The nodes report the backup's age, so it needs no port.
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
      nodeSelector: {{ toJson .Values.backup.nodeSelector }}
      containers:
        - name: backup
          {{- include "suanpan.container" . | nindent 10 }}
          workingDir: /tmp
          command:
            - sh
            - -ec
            - |
              ln -sfn /etc/suanpan certificates
              ln -sf /etc/suanpan/topology.yaml .
              exec suanpan backup /var/lib/suanpan/backup --dir .
          resources: {{ toJson .Values.backup.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/suanpan}
            - {name: files, mountPath: /etc/suanpan, readOnly: true}
            - {name: temporary, mountPath: /tmp}
      volumes:
        - {name: temporary, emptyDir: {}}
        - name: files
          projected:
            defaultMode: 0440
            sources:
              - secret: {name: {{ $name }}}
              - configMap: {name: {{ .Release.Name }}-record, items: [{key: topology.yaml, path: topology.yaml}]}
  {{- if .Values.backup.claim }}
        - {name: data, persistentVolumeClaim: {claimName: {{ quote .Values.backup.claim }}}}
  {{- else }}
  {{- include "suanpan.claim" (list . $name "backup") | nindent 2 }}
  {{- end }}
{{- end }}
