{{- $release := dict "app.kubernetes.io/name" "suanpan" "app.kubernetes.io/instance" .Release.Name }}
{{- $labels := include "suanpan.labels" (list . "node") }}
{{- if .Values.monitoring.serviceMonitor }}
# The bootstrap Job makes the alerts and the dashboard, because they name the cluster's id.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels: {{ merge (fromYaml $labels) .Values.monitoring.labels | toJson }}
spec:
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  endpoints:
    - port: metrics
      interval: 5s
      relabelings:
        - {sourceLabels: [__meta_kubernetes_service_annotation_suanpan_cluster], targetLabel: cluster}
        - {sourceLabels: [__meta_kubernetes_pod_label_suanpan_node], targetLabel: node}
        - {sourceLabels: [__meta_kubernetes_pod_label_suanpan_zone], targetLabel: city}
        - {sourceLabels: [__meta_kubernetes_pod_label_suanpan_zone], targetLabel: data_centre}
        - {sourceLabels: [__meta_kubernetes_pod_name], regex: ".*-gateway-([0-9]+)", targetLabel: gateway}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
{{- $own := list (dict "podSelector" (dict "matchLabels" $release)) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{- $labels | nindent 4 }}
spec:
  podSelector: {matchLabels: {{ toJson $release }}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: https}]
    - ports: [{port: nodes}]
      from: {{ concat $own .Values.networkPolicy.clients | toJson }}
    - ports: [{port: metrics}]
      from: {{ concat $own .Values.networkPolicy.monitors | toJson }}
{{- end }}
