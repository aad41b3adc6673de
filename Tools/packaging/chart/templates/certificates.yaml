{{- $name := include "leasehold.name" . }}
{{- $service := printf "%s.%s.svc" $name .Release.Namespace }}
{{- $hosts := list "localhost" $name $service (printf "%s.%s" $service .Values.clusterDomain) }}
{{- $domain := include "leasehold.domain" . }}
{{- $hosts = concat $hosts (list (printf "%s-nodes" $name) (include "leasehold.endpoint" .) $domain (printf "*.%s" $domain)) }}
{{- with .Values.tls.certManager }}
{{- if .enabled }}
{{- if not .issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "leasehold.metadata" (list $ "-self-signed") | nindent 2 }}
spec:
  selfSigned: {}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "leasehold.metadata" (list $ "-ca") | nindent 2 }}
spec:
  secretName: {{ $name }}-ca
  isCA: true
  commonName: Leasehold CA
  uris: ["leasehold:authority"]
  duration: 175200h  # 20 years
  # With a new key, the CA would no longer match the certificates that it has issued.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {name: {{ $name }}-self-signed, kind: Issuer}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "leasehold.metadata" (list $ "-ca") | nindent 2 }}
spec:
  ca: {secretName: {{ $name }}-ca}
---
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "leasehold.metadata" (list $ "") | nindent 2 }}
spec:
  secretName: {{ include "leasehold.secretName" $ }}
  commonName: Leasehold node
  uris: ["leasehold:node"]
  dnsNames: {{ concat $hosts .dnsNames | toJson }}
  ipAddresses: [127.0.0.1]
  usages: [digital signature, server auth, client auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {{ .issuerRef | default (dict "name" (printf "%s-ca" $name) "kind" "Issuer") | toJson }}
{{- end }}
{{- end }}
