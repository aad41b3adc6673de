# The number of nodes: 3 tolerate one failure, 5 tolerate two. Change it with `helm upgrade`, not with `kubectl scale`.
replicas: 3

image:
  # There is no published image yet. Push the one from Tools/packaging/build to your registry, and name it here.
  repository: localhost/leasehold
  # Default: the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

tls:
  # The Secret with ca.crt, tls.crt and tls.key for any node. Default: the name of the StatefulSet, followed by -tls.
  secretName: ""
  certManager:
    # Let cert-manager write that Secret.
    enabled: false
    # The name and kind of an issuer whose CA has the URI leasehold:authority. Default: cert-manager creates such a CA.
    issuerRef: {}
    # Names for HTTP clients, beside those of the Services and the pods.
    dnsNames: []

storage:
  # Kubernetes does not let you change these two after the installation.
  size: 4Gi
  # Default: the default class. Use block storage.
  className: ""

backups:
  # Let every node save backups to /backups.
  enabled: false
  every: 6h
  keep: 12
  # A ReadWriteMany claim that all nodes share. Without it, each node gets a second volume, but only at the installation.
  existingClaim: ""
  size: 4Gi
  className: ""

audit:
  # With a volume, each node appends its audit log to POD.jsonl there. Nothing rotates these files.
  # For example, a ReadWriteMany claim: {persistentVolumeClaim: {claimName: audit}}.
  volume: {}

# There is no CPU limit, because a throttled node delays heartbeats and renewals. The memory limit fits the default
# of the setting state-bytes: raise it before that setting.
resources:
  requests: {cpu: 250m, memory: 256Mi}
  limits: {memory: 2Gi}

# At SIGTERM, a node keeps serving for at most this long while its exit would end the majority. After a change of
# `replicas`, Kubernetes needs up to 90 s to show the nodes the new list. Pods get 30 s more before they are killed.
stopWaitSeconds: 120

# How pods are spread: DoNotSchedule or ScheduleAnyway.
spread:
  # With DoNotSchedule, a pod stays pending until it has a machine of its own. ScheduleAnyway lets pods share a machine,
  # whose failure can then stop the cluster.
  machines: DoNotSchedule
  zones: ScheduleAnyway
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
# On OpenShift, set the first three to null.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile: {type: RuntimeDefault}

# Further flags of `leasehold serve`, such as [--election-timeout, 3s].
extraArgs: []
clusterDomain: cluster.local

networkPolicy:
  # Only nodes may connect to the peer port.
  enabled: true
  # Who may connect to the other ports, as the `from` of a NetworkPolicy. Include Prometheus.
  # The default admits this namespace, and those with the label. For all pods, use [{namespaceSelector: {}}].
  clients:
    - podSelector: {}
    - namespaceSelector: {matchLabels: {leasehold-client: "true"}}

monitoring:
  # These two need the Prometheus operator. Its selectors must match the labels.
  serviceMonitor:
    enabled: false
    # The Secret with the certificate of a client, which needs the permission read only for the names below.
    secretName: prometheus-tls
    interval: 15s
    # Alerts by name: the prefixes of jobs, or "*" for all jobs, and what must always have a holder.
    names: {jobs: [], leases: [], services: [], groups: []}
    labels: {}
  # The rules cover all Leasehold clusters that a Prometheus scrapes, so enable them in only one release.
  alerts:
    enabled: false
    labels: {}
  # A ConfigMap that Grafana's sidecar finds by its labels.
  dashboard:
    enabled: false
    labels: {grafana_dashboard: "1"}
