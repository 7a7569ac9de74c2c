# No hook: under --wait, Helm would run it only when the nodes are ready, and they need it for that.
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot change, so each revision has its own.
  name: {{ .Release.Name }}-bootstrap-{{ .Release.Revision }}-{{ toJson .Values | sha256sum | trunc 5 }}
  labels: {{- include "suanpan.labels" (list . "bootstrap") | nindent 4 }}
spec: {{- include "suanpan.job" (list . "bootstrap") | nindent 2 }}
---
# Runs before Helm removes any node. If it fails, Helm changes nothing.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-shrink
  labels: {{- include "suanpan.labels" (list . "shrink") | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec: {{- include "suanpan.job" (list . "shrink") | nindent 2 }}
