# The address for clients. It leads to nodes that are ready.
apiVersion: v1
kind: Service
metadata: {{- include "leasehold.metadata" (list . "") | nindent 2 }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector: {{- include "leasehold.nodeLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 7401, targetPort: client}
    - {name: https, port: 7601, targetPort: https}
---
# Gives each node its name. Nodes must find each other before they are ready, and while they stop.
apiVersion: v1
kind: Service
metadata: {{- include "leasehold.metadata" (list . "-nodes" (dict "app.kubernetes.io/component" "node")) | nindent 2 }}
spec:
  ipFamilyPolicy: PreferDualStack
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "leasehold.nodeLabels" . | nindent 4 }}
  ports:
    - {name: client, port: 7401, targetPort: client}
    - {name: peer, port: 7501, targetPort: peer}
    - {name: https, port: 7601, targetPort: https}
