{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "leasehold.metadata" (list $ "" .labels) | nindent 2 }}
spec:
  # The headless Service, which also lists the nodes that are not ready.
  selector:
    matchLabels: {{- include "leasehold.nodeLabels" $ | nindent 6 }}
  endpoints:
    {{- $monitor := . }}
    {{- $params := dict }}
    {{- range $key, $names := .names }}{{ if $names }}{{ $_ := set $params $key $names }}{{ end }}{{ end }}
    {{- range $isByName := ternary (list false) (list false true) (empty $params) }}
    - port: https
      scheme: https
      interval: {{ $monitor.interval | quote }}
      {{- if $isByName }}
      path: /leasehold/v1/metrics
      params: {{ toJson $params }}
      {{- end }}
      tlsConfig:
        serverName: localhost
        ca: {secret: {name: {{ $monitor.secretName | quote }}, key: ca.crt}}
        cert: {secret: {name: {{ $monitor.secretName | quote }}, key: tls.crt}}
        keySecret: {name: {{ $monitor.secretName | quote }}, key: tls.key}
      relabelings:
        # The alerts expect one job for each cluster that begins with "leasehold", and find it in that of the names.
        - {action: replace, targetLabel: job, replacement: "{{ if $isByName }}names@{{ end }}leasehold/{{ $.Release.Namespace }}/{{ $.Release.Name }}"}
        # The address of a pod changes with each restart.
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
    {{- end }}
{{- end }}
{{- end }}
{{- with .Values.monitoring.alerts }}
{{- if .enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "leasehold.metadata" (list $ "" .labels) | nindent 2 }}
{{- /*
By default, an AlertmanagerConfig receives only the alerts with the label of its namespace, which most rules aggregate away.
Prometheus evaluates this template for each alert: it takes the namespace in the job, or else that of the target, or else ours.
*/}}
{{- $namespace := printf `{{ or (reReplaceAll "^leasehold/([^/]+)/.*$|^.*$" "$1" $labels.job) $labels.namespace %q }}` $.Release.Namespace }}
{{- $spec := $.Files.Get "files/alerts.yml" | fromYaml }}
{{- range $spec.groups }}
{{- range .rules }}{{ if .alert }}{{ $_ := set .labels "namespace" $namespace }}{{ end }}{{ end }}
{{- end }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
{{- end }}
{{- with .Values.monitoring.dashboard }}
{{- if .enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "leasehold.metadata" (list $ "-dashboard" .labels) | nindent 2 }}
data:
  leasehold.json: | {{- $.Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
{{- end }}
