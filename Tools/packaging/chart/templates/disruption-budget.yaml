# A learner is not ready, so no pod is evicted while a node is being replaced.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "leasehold.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "leasehold.nodeLabels" . | nindent 6 }}
