"""Holds a lease once with Leasehold's Python client. It has the output of `elector.go`.

    lease.py ENDPOINTS NAME TTL

LEASEHOLD_TLS can name a certificate directory.
"""

import os
import signal
import sys
import time

import leasehold


def report(event):
    print(f"{event} {time.time():.6f}", flush=True)


endpoints, name, ttl = sys.argv[1:]
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
report("ready")
with leasehold.Client(endpoints, tls=os.environ.get("LEASEHOLD_TLS")).lease(
    name, ttl=float(ttl), wait=leasehold.FOREVER
) as lease:
    try:
        report("started")
        lease.lost.wait()
    finally:
        report("stopped")
