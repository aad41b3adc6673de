{{- $backups := .Values.backups -}}
{{- $pauseSeconds := 15 -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "leasehold.metadata" (list . "") | nindent 2 }}
spec:
  serviceName: {{ include "leasehold.name" . }}-nodes
  replicas: {{ .Values.replicas }}
  # No node is ready before a majority runs, and a new cluster needs all. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "leasehold.nodeLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "leasehold.nodeLabels" . | nindent 8 }}
        {{- with .Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "leasehold.pod" . | nindent 6 }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      terminationGracePeriodSeconds: {{ add $pauseSeconds .Values.stopWaitSeconds 30 }}
      {{- if eq .Values.spread.machines "DoNotSchedule" }}
      # The constraints below only balance the pods. Their minDomains would depend on replicas, so scaling would restart all.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "leasehold.nodeLabels" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        {{- range $key, $rule := dict "kubernetes.io/hostname" .Values.spread.machines "topology.kubernetes.io/zone" .Values.spread.zones }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $rule }}
          labelSelector:
            matchLabels: {{- include "leasehold.nodeLabels" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: leasehold
          {{- include "leasehold.container" . | nindent 10 }}
          args: {{ prepend .Values.extraArgs "serve" | toJson }}
          # Commands in `kubectl exec` get these too: a restore needs the node's settings, and clients have their own.
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: LEASEHOLD_SERVE_NODE_NAME, value: "$(POD).{{ include "leasehold.domain" . }}"}
            - {name: LEASEHOLD_SERVE_CONFIG, value: /config/leasehold.conf}
            - {name: LEASEHOLD_SERVE_DATA, value: /data/node}
            - {name: LEASEHOLD_SERVE_TLS, value: /tls}
            - {name: LEASEHOLD_TLS, value: /tls}
            - {name: LEASEHOLD_ENDPOINTS, value: "127.0.0.1:7401"}
            - {name: LEASEHOLD_SERVE_STOP_WAIT, value: {{ .Values.stopWaitSeconds }}s}
            {{- if $backups.enabled }}
            - {name: LEASEHOLD_SERVE_BACKUP_DIR, value: /backups}
            - {name: LEASEHOLD_SERVE_BACKUP_EVERY, value: {{ $backups.every | quote }}}
            - {name: LEASEHOLD_SERVE_BACKUP_KEEP, value: {{ $backups.keep | quote }}}
            {{- end }}
            {{- if .Values.audit.volume }}
            - {name: LEASEHOLD_SERVE_AUDIT, value: "/audit/$(POD).jsonl"}
            {{- end }}
          ports:
            - {name: client, containerPort: 7401}
            - {name: peer, containerPort: 7501}
            - {name: https, containerPort: 7601}
          # An upgrade, or a drain of each machine, gives every pod a new address. DNS caches keep the old ones for 30 s.
          # With this pause, clients learn a new address before the last old one is gone. Drains ignore minReadySeconds.
          lifecycle:
            preStop:
              sleep: {seconds: {{ $pauseSeconds }}}
          # The port opens when the certificate is valid and the settings are read. A restart would not shorten that wait.
          startupProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
          # A node without a majority is alive but not ready. It must keep running, so that the majority can return.
          livenessProbe:
            httpGet: {path: /livez, port: https, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: https, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /config, readOnly: true}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- if $backups.enabled }}
            - {name: backups, mountPath: /backups}
            {{- end }}
            {{- if .Values.audit.volume }}
            - {name: audit, mountPath: /audit}
            {{- end }}
      volumes:
        {{- with .Values.audit.volume }}
        - name: audit
          {{- toYaml . | nindent 10 }}
        {{- end }}
        - name: config
          configMap: {name: {{ include "leasehold.name" . }}}
        - {{ include "leasehold.tlsVolume" . | indent 10 | trim }}
        {{- if and $backups.enabled $backups.existingClaim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ $backups.existingClaim | quote }}}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {{- include "leasehold.claim" .Values.storage | nindent 8 }}
    {{- if and $backups.enabled (not $backups.existingClaim) }}
    - metadata: {name: backups}
      spec: {{- include "leasehold.claim" $backups | nindent 8 }}
    {{- end }}
