{{- /* Refuses values that cannot work. Under 'helm template', Helm sees no cluster, so the Jobs check again. */}}
{{- $fixed := include "suanpan.fixed" . | fromJson }}
{{- $record := include "suanpan.record" . | fromJson }}

{{- if or (gt (len .Release.Name) 32) (not (regexMatch "^[a-z][a-z0-9-]*$" .Release.Name)) }}
{{- fail "the release's name is part of DNS names: begin with a letter, and use at most 32 characters, without dots" }}
{{- end }}

{{- if lt (int .Values.nodes) (int .Values.replicas) }}
{{- fail (print .Values.replicas " replicas do not fit on " .Values.nodes " nodes: set nodes higher") }}
{{- end }}

{{- range $name, $value := $record.fixed | default "{}" | fromJson }}
{{- if ne (toJson $value) (toJson (get $fixed $name)) }}
{{- fail (print $name " can never change: the cluster was bootstrapped with " (toJson $value) ", and the values say "
  (toJson (get $fixed $name)) ". Set it back, or install another release for a new cluster") }}
{{- end }}
{{- end }}

{{- if and .Release.IsInstall (lt (int .Values.nodes) (int $record.nodes)) }}
{{- fail (print "the cluster that was uninstalled has " $record.nodes " nodes, and needs their volumes: install with "
  "--set nodes=" $record.nodes ". An upgrade can lower the number") }}
{{- end }}

{{- if and (gt (int .Values.gateway.count) 1) (not .Values.gateway.store) }}
{{- fail "several gateways share their messages through PostgreSQL: set gateway.store" }}
{{- end }}

{{- if and .Values.demo.enabled .Values.certificates.cluster }}
{{- fail "the demo issues certificates for its participants: leave out certificates.cluster or demo.enabled" }}
{{- end }}

{{- if and .Values.storage.checkClass (lookup "v1" "ServiceAccount" .Release.Namespace "default" | default
  (lookup "storage.k8s.io/v1" "StorageClass" "" "")) }}
{{- $class := dict }}
{{- range (lookup "storage.k8s.io/v1" "StorageClass" "" "").items }}
{{- $isDefault := eq (dig "annotations" "storageclass.kubernetes.io/is-default-class" "" .metadata) "true" }}
{{- if ternary (eq .metadata.name $.Values.storage.className) $isDefault (ne $.Values.storage.className "") }}
{{- $class = . }}
{{- end }}
{{- end }}
{{- if not $class }}
{{- fail (print "there is no storage class " (.Values.storage.className | default "by default")
  ": 'kubectl get storageclass' lists them. Name one with --set storage.className=NAME") }}
{{- else if ne $class.volumeBindingMode "WaitForFirstConsumer" }}
{{- fail (print "storage class " $class.metadata.name " binds at once, so a volume may end up in another zone than its "
  "node. Set storage.className to a class with volumeBindingMode: WaitForFirstConsumer") }}
{{- end }}
{{- end }}
