"""Leases with fencing tokens from a Leasehold cluster. `Client` is for threads, and `AsyncClient` for asyncio.

```python
client = leasehold.Client()
with client.lease("jobs/nightly") as lease:
    lease.check()                       # raises LeaseLostError if the lease is lost
    write(report, fenced_by=lease.token)
```
"""

from ._async_client import AsyncClient
from ._blocks import AcquiredLease, AsyncAcquiredLease, LeaseBlock, LeasesBlock, RegistrationBlock
from ._client import Client
from ._core.errors import ErrorClass, FailedAttempt, HeldError, LeaseholdError, LeaseLostError, Revocation
from ._core.results import Change, Holder, JobResult, JobRun, LeaseStatus, Pause, Record
from ._exit import exit_process
from ._lease import AsyncLease, AsyncPartition, AsyncRegistration, AsyncStateEvent, Lease, Partition, Registration
from ._options import FOREVER
from ._watch import Watch

__all__ = [
    "AcquiredLease",
    "AsyncAcquiredLease",
    "AsyncClient",
    "AsyncLease",
    "AsyncPartition",
    "AsyncRegistration",
    "AsyncStateEvent",
    "Change",
    "Client",
    "ErrorClass",
    "FOREVER",
    "FailedAttempt",
    "HeldError",
    "Holder",
    "JobResult",
    "JobRun",
    "Lease",
    "LeaseBlock",
    "LeaseLostError",
    "LeaseStatus",
    "LeaseholdError",
    "LeasesBlock",
    "Partition",
    "Pause",
    "Record",
    "Registration",
    "RegistrationBlock",
    "Revocation",
    "Watch",
    "exit_process",
]
