# One address that leads to the nodes that are ready. It is for clients that cannot change nodes by themselves, such as curl.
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
# The endpoint of Leasehold's own clients: its name has the addresses of all nodes.
# It also gives each node its name. Nodes must find each other before they are ready, and while they stop.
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
