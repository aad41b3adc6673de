# `helm test` reaches the cluster at the endpoint of clients, and fails if `status` shows any problem.
apiVersion: v1
kind: Pod
metadata: {{- include "leasehold.metadata" (list . "-test" (dict "app.kubernetes.io/component" "test")) | nindent 2 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  {{- include "leasehold.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: status
      {{- include "leasehold.container" . | nindent 6 }}
      args: [status, --check, --tls, /tls, --endpoints, "{{ include "leasehold.endpoint" . }}"]
      resources:
        requests: {cpu: 50m, memory: 64Mi}
        limits: {memory: 128Mi}
      volumeMounts:
        - {name: tls, mountPath: /tls, readOnly: true}
  volumes:
    - {{ include "leasehold.tlsVolume" . | indent 6 | trim }}
