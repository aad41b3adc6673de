apiVersion: v2
name: leasehold
description: A replicated lease store with fencing tokens
type: application
# The pods need the sleep action of the preStop hook.
kubeVersion: ">=1.30.0-0"
# Both are the version of the program. Tools/packaging/build checks that.
version: 0.4.0
appVersion: 0.4.0
