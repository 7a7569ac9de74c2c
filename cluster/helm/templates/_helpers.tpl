{{/* The labels of a component. Takes the root and the component's name. */}}
{{- define "suanpan.labels" -}}
app.kubernetes.io/name: suanpan
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The data of the ConfigMap in which the bootstrap Job records the cluster, as JSON. */}}
{{- define "suanpan.record" -}}
{{- $record := lookup "v1" "ConfigMap" .Release.Namespace (print .Release.Name "-record") }}
{{- $data := $record.data | default dict }}
{{- ternary $data dict (ne ($data.bootstrap | default "pending") "pending") | toJson }}
{{- end }}

{{/* The zones that Kubernetes has, as JSON. */}}
{{- define "suanpan.knownZones" -}}
{{- $zones := list }}
{{- range (lookup "v1" "Node" "" "").items }}
{{- $zones = append $zones (get .metadata.labels "topology.kubernetes.io/zone") }}
{{- end }}
{{- $zones | compact | uniq | sortAlpha | toJson }}
{{- end }}

{{/* The values that can never change, as JSON. */}}
{{- define "suanpan.fixed" -}}
{{- $zones := .Values.zones }}
{{- if not $zones }}
{{- $recorded := (include "suanpan.record" . | fromJson).fixed }}
{{- $zones = $recorded | default "{}" | fromJson | dig "zones" list }}
{{- end }}
{{- if not $zones }}{{ $zones = include "suanpan.knownZones" . | fromJsonArray }}{{ end }}
{{- if lt (len $zones) (int .Values.replicas) }}
{{- fail (print .Values.replicas " replicas need as many zones, and the zones are " (toJson $zones) ". Label the "
  "machines with topology.kubernetes.io/zone, or name the zones: --set 'zones={a,b,c}'. For a trial in one zone: "
  "--set replicas=1") }}
{{- end }}
{{- $fixed := dict "zones" $zones "demo.enabled" .Values.demo.enabled }}
{{- $_ := set $fixed "certificates.cluster" .Values.certificates.cluster }}
{{- merge $fixed (pick .Values "shards" "replicas" "retainedDays") | toJson }}
{{- end }}

{{/* What all pods share: the level "restricted" of the Pod Security Standards. */}}
{{- define "suanpan.pod" -}}
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
securityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  # Otherwise each start would visit all files, and let the group read keys.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "suanpan.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* How a gateway reaches its store. */}}
{{- define "suanpan.storeVariables" -}}
- {name: STORE, value: {{ quote .Values.gateway.store }}}
{{- with .Values.gateway.passwordSecret }}
- {name: PGPASSWORD, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: password}}}
{{- end }}
{{- if .Values.gateway.caSecret }}
- {name: PGSSLROOTCERT, value: /etc/store-ca/ca.crt}
{{- end }}
{{- end }}

{{/* The volume claim of a StatefulSet. Takes the root, the set's name, and the key of its values. */}}
{{- define "suanpan.claim" -}}
{{- $root := first . }}
{{- $size := (get $root.Values (last .)).storage }}
{{- $class := $root.Values.storage.className }}
{{- with lookup "apps/v1" "StatefulSet" $root.Release.Namespace (index . 1) }}
{{- $old := (first .spec.volumeClaimTemplates).spec }}
{{- $same := eq ($old.resources.requests.storage | toString) $size }}
{{- if not (and $same (eq ($old.storageClassName | default "") $class)) }}
{{- fail (print "Kubernetes cannot change the volumes of StatefulSet " .metadata.name ". Resize its claim by hand, "
  "type 'kubectl delete statefulset " .metadata.name " --cascade=orphan', and upgrade again") }}
{{- end }}
{{- end -}}
volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      {{- with $class }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests: {storage: {{ $size }}}
{{- end }}

{{/* The environment of the scripts, but for the number of nodes: that must restart no pod. */}}
{{- define "suanpan.environment" -}}
{{- $service := print .Release.Name "-gateway" }}
{{- $names := list $service (print $service "." .Release.Namespace) (print $service "." .Release.Namespace ".svc") -}}
- {name: RELEASE, value: {{ quote .Release.Name }}}
- {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
- {name: FIXED, value: {{ include "suanpan.fixed" . | quote }}}
- {name: GATEWAY_HOSTS, value: {{ concat .Values.gateway.hosts $names (list "localhost") | toJson | quote }}}
- {name: SUANPAN_DIR, value: /var/lib/suanpan/workspace}
- {name: HOME, value: /tmp}
{{- end }}

{{- define "suanpan.mounts" -}}
volumeMounts:
  - {name: data, mountPath: /var/lib/suanpan}
  - {name: scripts, mountPath: /scripts}
  - {name: temporary, mountPath: /tmp}
{{- end }}

{{/* A Job that runs a script. Takes the root and the script's name. */}}
{{- define "suanpan.job" -}}
{{- $root := first . -}}
# The scripts end with 78 if another try cannot help.
podFailurePolicy:
  rules:
    - {action: FailJob, onExitCodes: {operator: In, values: [78]}}
    - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
template:
  metadata:
    labels: {{- include "suanpan.labels" . | nindent 6 }}
  spec:
    {{- include "suanpan.pod" $root | nindent 4 }}
    restartPolicy: Never
    serviceAccountName: {{ $root.Release.Name }}-operator
    containers:
      - name: {{ last . }}
        {{- include "suanpan.container" $root | nindent 8 }}
        command: [bash, /scripts/{{ last . }}.sh]
        env:
          {{- include "suanpan.environment" $root | nindent 10 }}
          - {name: NODES, value: "{{ $root.Values.nodes }}"}
          - {name: IS_NEW, value: "{{ $root.Values.certificates.isNew }}"}
          - {name: MONITORING, value: {{ toJson $root.Values.monitoring | quote }}}
        {{- include "suanpan.mounts" . | nindent 8 }}
    volumes:
      - {name: scripts, configMap: {name: {{ $root.Release.Name }}-scripts}}
      - {name: data, emptyDir: {medium: Memory}}
      - {name: temporary, emptyDir: {medium: Memory}}
{{- end }}
