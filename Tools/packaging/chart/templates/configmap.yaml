{{- $names := list }}
{{- range until (int .Values.replicas) }}
{{- $names = append $names (printf "%s-%d.%s" (include "leasehold.name" $) . (include "leasehold.domain" $)) }}
{{- end -}}
# Running nodes reload this list. In the pod template, it would restart them while their number changes.
apiVersion: v1
kind: ConfigMap
metadata: {{- include "leasehold.metadata" (list . "") | nindent 2 }}
data:
  leasehold.conf: |
    nodes = {{ join "," $names }}
