{{- if and .Values.gateway.count .Values.gateway.store }}
# Runs before Helm stops an old gateway. If the new program cannot connect to the store, Helm changes nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-store-check
  labels: {{- include "suanpan.labels" (list . "store-check") | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    spec:
      {{- include "suanpan.pod" . | nindent 6 }}
      restartPolicy: Never
      automountServiceAccountToken: false
      containers:
        - name: check
          {{- include "suanpan.container" . | nindent 10 }}
          command: [sh, -ec, 'exec suanpan gateway --check-store --store "$STORE"']
          env: {{- include "suanpan.storeVariables" . | nindent 12 }}
          {{- with .Values.gateway.caSecret }}
          volumeMounts: [{name: store-ca, mountPath: /etc/store-ca, readOnly: true}]
      volumes: [{name: store-ca, secret: {secretName: {{ quote . }}}}]
          {{- end }}
{{- end }}
