apiVersion: v2
name: leasehold
description: A replicated lease store with fencing tokens
type: application
# Both are the version of the program. Tools/packaging/build checks that.
version: 0.1.0
appVersion: 0.1.0
