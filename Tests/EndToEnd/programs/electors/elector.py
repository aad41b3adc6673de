"""An unmodified elector of the package `kubernetes`. It has the arguments and the output of `elector.go`."""

import sys
import time

from kubernetes import config
from kubernetes.leaderelection import electionconfig, leaderelection
from kubernetes.leaderelection.resourcelock.leaselock import LeaseLock


def report(event):
    print(f"{event} {time.time():.6f}", flush=True)


kubeconfig, name, identity, *times = sys.argv[1:]
duration, renew_deadline, retry_period = map(int, times)
config.load_kube_config(kubeconfig)
report("ready")
leaderelection.LeaderElection(
    electionconfig.Config(
        LeaseLock(name, "default", identity),
        duration,
        renew_deadline,
        retry_period,
        onstarted_leading=lambda: report("started"),
        onstopped_leading=lambda: report("stopped"),
    )
).run()
