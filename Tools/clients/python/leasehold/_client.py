"""The client for threads."""

from __future__ import annotations

import builtins
import datetime
from typing import Any, Callable, TypeVar

from ._arguments import check_callback, check_integer, check_text, check_token
from ._base_client import BaseClient, any_call, put_record_call
from ._blocks import AcquiredLease
from ._core import calls
from ._core.occurrence import Period
from ._core.results import Holder, JobResult, LeaseStatus, Record
from ._lease import Lease, Partition
from ._options import ErrorPolicy, LossHandler, capacity_of, job_options, lease_options, work_options
from ._partitions import WHAT
from ._work import JOB, LEAD

Result = TypeVar("Result")


class Client(BaseClient):
    """Connects to a cluster, and blocks the calling thread.

    The end of `with Client() as client` closes it, and also releases the leases from `acquire`.

    The results of `lease`, `leases`, `register`, `watch` and `observe` do not block in `async with`.
    """

    __module__ = "leasehold"

    _allows_blocking = True

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        session, command = self._begin_close(None, releases_acquired=True)
        session.clean_up(command)

    def close(self) -> None:
        """Stops everything that this client does in this process. A signal handler can call this.

        Waits and later calls fail with `stopped`. Watches and registrations end, and `stopping` is set for all work.
        The call waits until the work has returned or is overdue, except for the work of its own thread, and then for
        the releases, until 1 s has passed in which none has ended a claim. A lease is renewed until its work returns,
        even after this call has returned.

        A lease from `acquire` is neither released nor renewed. It stays usable until `release`, or its validity ends.
        """
        session, command = self._begin_close(None, releases_acquired=False)
        session.clean_up(command)

    def acquire(
        self,
        name: str,
        *,
        ttl: float = 15.0,
        wait: float = 0.0,
        value: str | bytes | None = None,
        capacity: int = 1,
        shared: bool = False,
        lock_delay: float = 0.0,
    ) -> AcquiredLease:
        """Acquires a lease without a block. It is renewed until its `release`, or until `close`.

        Stop the work before `release`. After `close`, the work must end within `valid_for`, and still call `release`.
        The arguments and errors are those of `lease`.
        """
        options = lease_options(
            name, ttl, wait, value=value, capacity=capacity_of(capacity, shared), lock_delay=lock_delay
        )
        return self._detached_block(options).acquire()

    def lead(
        self,
        name: str,
        body: Callable[[Lease], Result],
        *,
        ttl: float = 15.0,
        value: str | bytes | None = None,
        lock_delay: float = 0.0,
        on_error: ErrorPolicy = "retry",
        grace: float = 0.0,
        progress_timeout: float | None = None,
        on_loss: LossHandler = None,
        on_loss_after: float = 0.0,
    ) -> Result | None:
        """Calls a function whenever this process gets the lease, one process at a time. Waits through every outage.

        Returns what the function returns while it holds the lease, or None if `close` ends the wait. After a loss, its
        result does not count, and this process waits for the lease again. `lease` explains the other arguments.

        on_error: What follows an exception or a hang. `retry` logs it, releases the lease, and waits for it again after
            a pause of up to 30 s. `stop` raises it.
        """
        check_callback(body, LEAD, "the lease")
        work = work_options(grace, progress_timeout, on_loss, on_loss_after, on_error)
        return self._campaign(name, ttl, value, lock_delay, work).run(body)

    def run_job(
        self,
        name: str,
        body: Callable[[Lease], Result],
        *,
        once_per: Period | None = None,
        at: str | None = None,
        once_for: str | None = None,
        next_run: datetime.datetime | None = None,
        zone: str | None = None,
        max_attempts: int | None = None,
        force: bool = False,
        ttl: float = 15.0,
        wait: float | None = None,
        grace: float = 0.0,
        progress_timeout: float | None = None,
        on_loss: LossHandler = None,
        on_loss_after: float = 0.0,
    ) -> JobResult[Result]:
        """Calls a function under a lease, unless any process has done so with success for this occurrence.

        If the function raises an exception, is stopped or loses the lease, the call raises, and the next process runs
        it. In an outage, the call keeps trying to record a success while the lease is valid, for 5 minutes at most. If
        that fails, it logs a warning. `lease` explains the other arguments.

        once_per: Derives the occurrence from the calendar: "day", "week", "month", or seconds that divide a day.
        at: When the schedule fires: "22:00", "Sun 22:00" for a week, or "28 22:00" for a month. The occurrence is then
            that of the latest firing, so a late retry does not make the next run skip. A period above an hour needs it.
        once_for: Names the occurrence instead, such as "2026-Q4". Never use a name again for a later run.
        next_run: With `once_for`, when your scheduler fires next, so that the cluster notices a missed run. The time
            until then is the job's period, from 1 minute to 366 days. A naive `datetime` is in local time. A time in
            the past, or over nine years away, logs a warning. After a time in the past, the default wait is a day.
        zone: The time zone of your scheduler, such as "Europe/Berlin". `at` needs it. Without `at`, the default is UTC.
        max_attempts: After this many failed runs of the occurrence, the error is `attempts_exhausted`.
        force: Runs the function even after a success, and makes no other process skip its run.
        wait: How long to wait for the lease, in seconds. The default is one period, or a day if the job has none.
        """
        check_callback(body, JOB, "the lease")
        job = job_options(once_per, at, once_for, zone, max_attempts, force, next_run)
        work = work_options(grace, progress_timeout, on_loss, on_loss_after)
        return self._job_call(name, ttl, wait, job, work).run(body)

    def run_partitions(
        self,
        group: str,
        count: int,
        body: Callable[[Partition], object],
        *,
        ttl: float = 15.0,
        on_error: ErrorPolicy = "retry",
        grace: float = 0.0,
        progress_timeout: float | None = None,
        on_loss: LossHandler = None,
        on_loss_after: float = 0.0,
    ) -> None:
        """Joins a partition group, and calls a function on a thread of its own for each partition of this worker.

        The function can save its record after `partition.stopping` is set, and must then return. If it returns
        earlier, it runs again after a pause. The call waits through every outage, and returns after `close`, when all
        threads have ended. It raises if the cluster refuses the worker. `lease` explains the other arguments.

        count: How many partitions the group has, from 1 to 4,096. All workers must name the same number.
        on_error: What follows an exception or a hang. `retry` logs it, and runs that partition again after a pause, or
            leaves it to another worker. `stop` stops all partitions, and raises it.
        """
        check_callback(body, WHAT, "the partition")
        work = work_options(grace, progress_timeout, on_loss, on_loss_after, on_error)
        self._group_run(group, count, ttl, work).run(body)

    def check(self, name: str, token: int) -> None:
        """Asks the cluster, and raises `stale_token` unless the token is current. The tenure can end right after."""
        self._call(calls.check(check_text(name, "name"), check_token(token)))

    def get(self, name: str) -> LeaseStatus:
        """Reads who holds a lease."""
        return self._call(calls.get(check_text(name, "name")))

    def list(self, prefix: str = "") -> builtins.list[LeaseStatus]:
        """Reads all held leases with a prefix, in the order of their names. Each page of 1,000 has its own timeout."""
        return self._call(calls.list_leases(check_text(prefix, "prefix")))

    def members(self, service: str) -> builtins.list[Holder]:
        """Reads the members of a service, the longest registered first. An unknown service has none."""
        return self._call(calls.members(check_text(service, "service")))

    def get_record(self, name: str) -> Record | None:
        """Reads the record of a lease. Returns None if there is none."""
        return self._call(calls.get_record(check_text(name, "name")))

    def list_records(self, prefix: str = "") -> builtins.list[Record]:
        """Reads all records with a prefix, in the order of their names."""
        return self._call(calls.list_records(check_text(prefix, "prefix")))

    def put_record(self, name: str, content: str | bytes, *, version: int | None, ttl: float | None = None) -> int:
        """Writes the record of a lease that nobody holds, at most 16 KiB. Returns its new version.

        version: The version that it replaces, or None for a new record. Otherwise the error is `version_mismatch`.
        ttl: Deletes the record after this many seconds without a holder or a write. 0 keeps it.

        Raises `HeldError` while the lease is held.
        """
        return self._call(put_record_call(name, content, version, ttl))

    def delete_record(self, name: str, *, version: int) -> None:
        """Deletes the record of a lease that nobody holds. It fails as `put_record` does."""
        self._call(calls.delete_record(check_text(name, "name"), check_integer(version, "version")))

    def call(
        self, method: str, path: str, body: dict[str, Any] | None = None, *, timeout: float | None = None
    ) -> dict[str, Any]:
        """Sends a request of the JSON API, such as `call("GET", "status")`, and returns the response.

        A change takes effect at most once, however often the client has to send it. Nothing renews a lease that was
        acquired this way.
        """
        return self._call(any_call(method, path, body), timeout)

    def _call(self, call: calls.Call[Result], timeout: float | None = None) -> Result:
        return self._session().call(call, self._timeout(timeout))
