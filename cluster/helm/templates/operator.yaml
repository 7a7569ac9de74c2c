{{- $name := print .Release.Name "-operator" }}
{{- $labels := include "suanpan.labels" (list . "operator") }}
{{- $scripts := (.Files.Glob "scripts/*").AsConfig }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-scripts
  labels: {{- $labels | nindent 4 }}
data: {{- $scripts | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [configmaps, secrets], verbs: [get, list, create, patch, delete]}
  - {apiGroups: [""], resources: [services], resourceNames: [{{ .Release.Name }}], verbs: [patch]}
  - {apiGroups: [""], resources: [pods], verbs: [list]}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  - {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [get, delete]}
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list, delete]}
  - {apiGroups: [monitoring.coreos.com], resources: [prometheusrules], verbs: [create, patch, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects: [{kind: ServiceAccount, name: {{ $name }}, namespace: {{ quote .Release.Namespace }}}]
---
# The workspace, in which people type commands. Payments do not need this pod, but for the banks of the demo.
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
      annotations:
        kubectl.kubernetes.io/default-container: operator
        suanpan/scripts: {{ sha256sum $scripts }}
    spec:
      {{- include "suanpan.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      {{- $shared := print (include "suanpan.container" .) "\n" (include "suanpan.mounts" .) }}
      {{- $shared = print $shared "\nenv:" (include "suanpan.environment" . | nindent 2) }}
      initContainers:
        - name: workspace
          command: [bash, /scripts/workspace.sh]
          {{- $shared | nindent 10 }}
      containers:
        - name: operator
          command: [bash, /scripts/operator.sh]
          {{- $shared | nindent 10 }}
        - name: console
          command: [suanpan, console{{ if not .Values.demo.enabled }}, --read-only{{ end }}]
          {{- $shared | nindent 10 }}
        {{- if (.Values.settlement).enabled }}
        # Only this pod's volume has the books of the central bank.
        - name: settlement
          command: [suanpan, settle, --follow]
          {{- $shared | nindent 10 }}
        {{- end }}
        {{- if .Values.demo.enabled }}
        - name: banks
          command: [suanpan, simulate, bank]
          {{- $shared | nindent 10 }}
        {{- end }}
      volumes:
        - {name: scripts, configMap: {name: {{ .Release.Name }}-scripts}}
        - {name: temporary, emptyDir: {medium: Memory}}
  {{- include "suanpan.claim" (list . $name "operator") | nindent 2 }}
