{{- $pays := and .Values.demo.enabled .Values.gateway.count }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ .Release.Name }}-test
  labels: {{- include "suanpan.labels" (list . "test") | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  {{- include "suanpan.pod" . | nindent 2 }}
  restartPolicy: Never
  automountServiceAccountToken: false
  containers:
    - name: test
      {{- include "suanpan.container" . | nindent 6 }}
      command:
        - bash
        - -ec
        - |
          for node in {1..{{ .Values.nodes }}}; do
              printf 'node %s: ' "$node"
              curl -sS --fail-with-body "http://{{ .Release.Name }}-node-$node-0.{{ .Release.Name }}:7421/healthz"
          done
          {{- if $pays }}
          call() {
              curl -sS --fail-with-body --cacert /keys/ca.pem --cert /keys/own.pem --key /keys/own.key \
                  --connect-to ::{{ .Release.Name }}-gateway-0.{{ .Release.Name }}: \
                  "https://{{ .Release.Name }}-gateway:7400/v1/$1" "${@:2}"
          }
          id=3001-3001-$(call caller | jq -r .day | tr -d -)-helm$(date +%s)
          call "payments/$id" -X PUT \
              -d '{"amount": "100", "currency": "CNY", "creditor": {"participant": 3002, "account": "0012345678"}}' \
              | jq -ce '., .status == "accepted"'
          {{- else }}
          echo "No payment is sent: only the gateway of the demo has participants whose money is not real."
          {{- end }}
      {{- if $pays }}
      volumeMounts: [{name: keys, mountPath: /keys}]
  volumes:
    - name: keys
      secret:
        secretName: {{ .Release.Name }}-operator
        items:
          - {key: ca.pem, path: ca.pem}
          - {key: participant-3001.pem, path: own.pem}
          - {key: participant-3001.key, path: own.key}
      {{- end }}
