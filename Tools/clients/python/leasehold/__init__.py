"""Leases with fencing tokens from a Leasehold cluster.

    client = leasehold.Client("http://10.0.0.1:7601,http://10.0.0.2:7601")
    with client.lease("jobs/nightly") as lease:
        lease.check()                       # raises LeaseLostError if the lease is lost
        write(report, fenced_by=lease.token)
"""
from ._client import Client
from ._core.errors import HeldError, LeaseholdError, LeaseLostError
from ._exit import exit_process
from ._lease import Lease

__all__ = ["Client", "HeldError", "Lease", "LeaseLostError", "LeaseholdError", "exit_process"]
