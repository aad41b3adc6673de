{{- if .Values.networkPolicy.enabled -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "leasehold.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "leasehold.nodeLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "leasehold.nodeLabels" . | nindent 14 }}
      ports: [{port: 7501}]
    - ports: [{port: 7401}, {port: 7601}]
      from:
        # The nodes, and the pod of `helm test`.
        - podSelector:
            matchLabels: {{- include "leasehold.labels" . | nindent 14 }}
        {{- with .Values.networkPolicy.clients }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
