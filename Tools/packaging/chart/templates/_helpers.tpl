{{/* The name of the StatefulSet and the Service. Pods get a label with this name and 11 more characters, of 63 at most. */}}
{{- define "leasehold.name" -}}
{{- $name := ternary .Release.Name (printf "%s-leasehold" .Release.Name) (contains "leasehold" .Release.Name) -}}
{{- if gt (len $name) 52 }}{{ fail (printf "%s has more than 52 characters: choose a shorter release name" $name) }}{{ end -}}
{{- $name -}}
{{- end }}

{{/* The name of the headless Service, which has the addresses of all nodes. It is the endpoint of clients. */}}
{{- define "leasehold.endpoint" -}}
{{ include "leasehold.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{/* A node's name is the name of its pod, a dot, and this domain. */}}
{{- define "leasehold.domain" -}}
{{ include "leasehold.endpoint" . }}.{{ .Values.clusterDomain }}
{{- end }}

{{- define "leasehold.secretName" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "leasehold.name" .)) }}
{{- end }}

{{- define "leasehold.labels" -}}
app.kubernetes.io/name: leasehold
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the nodes, and not the pod of `helm test`. */}}
{{- define "leasehold.nodeLabels" -}}
{{ include "leasehold.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The metadata of an object. Takes the root, the end of the name, and optionally further labels. */}}
{{- define "leasehold.metadata" -}}
{{- $root := first . -}}
name: {{ include "leasehold.name" $root }}{{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "leasehold.labels" $root | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  {{- range slice . 2 }}{{ with . }}{{ toYaml . | nindent 2 }}{{ end }}{{ end }}
{{- end }}

{{/* What the nodes and the pod of `helm test` have in common. */}}
{{- define "leasehold.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . | quote }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "leasehold.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Only these three files reach a pod, even if the Secret has other keys. */}}
{{- define "leasehold.tlsVolume" -}}
name: tls
secret:
  secretName: {{ include "leasehold.secretName" . }}
  defaultMode: 288  # 0440
  items:
    - {key: ca.crt, path: ca.crt}
    - {key: tls.crt, path: tls.crt}
    - {key: tls.key, path: tls.key}
{{- end }}

{{/* The claim for a volume of each node. Takes the values with `size` and `className`. */}}
{{- define "leasehold.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ . | quote }}
{{- end }}
resources:
  requests: {storage: {{ .size | quote }}}
{{- end }}
