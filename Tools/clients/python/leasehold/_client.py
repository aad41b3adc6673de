"""The client for threads."""

from __future__ import annotations

import builtins
from typing import Any, Callable, TypeVar

from ._arguments import check_callback, check_integer, check_text, refuse_unfinished_result
from ._base_client import BaseClient, LossHandler, any_call, put_record_call
from ._core import calls
from ._core.errors import LeaseholdError
from ._core.results import Holder, LeaseStatus, Record
from ._lease import Lease, Partition
from ._partitions import WHAT

Result = TypeVar("Result")


class Client(BaseClient):
    """Connects to a cluster, and blocks the calling thread. `with Client() as client` closes it at the end.

    The results of `lease`, `leases`, `register` and `watch` also work with `async with`, and then do not block.
    """

    __module__ = "leasehold"

    _allows_blocking = True

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Stops everything that this client does in this process. Waits at most 1 s for the cluster.

        Waits and later calls fail with `stopped`. Watches and registrations end, and `stopping` is set for all work.
        A lease is renewed, and can save its record, until its block ends. A signal handler can call this.
        """
        session, command = self._begin_close()
        session.clean_up(command)

    def lead(
        self,
        name: str,
        body: Callable[[Lease], Result],
        *,
        ttl: float = 15.0,
        value: str | bytes | None = None,
        on_lost: LossHandler = None,
    ) -> Result | None:
        """Calls a function whenever this process gets the lease, one process at a time. Waits through every outage.

        Returns what the function returns while it holds the lease, and raises what it raises then. After a loss, its
        result does not count, and this process waits for the lease again. The function must return soon after
        `lease.stopping` is set. Returns None if `close` ends the wait.
        """
        what = "the function for lead()"
        check_callback(body, what, "the lease")
        while True:
            block = self._lead_block(name, ttl, value, on_lost)
            try:
                with block as lease:
                    return refuse_unfinished_result(body(lease), what)
            except Exception as error:
                if not self._campaigns_again(name, block, error):
                    return None
            finally:
                # A traceback keeps this frame, and must not keep a block whose end was interrupted.
                del block

    def once_per(
        self,
        name: str,
        period: float,
        body: Callable[[Lease], Result],
        *,
        force: bool = False,
        ttl: float = 15.0,
        wait: float | None = None,
        on_lost: LossHandler = None,
    ) -> Result | None:
        """Calls a function under a lease, unless any process has done so with success in this period.

        Returns what the function returns, or None if the run was skipped. If the function raises an exception, the
        lease is lost or the client is closed, the next process runs it. So does a success that cannot be recorded.

        period: The time between two runs in seconds, from one minute to 31 days.
        force: Runs the function even after a success, and makes no other process skip its run.
        wait: How long to wait while another process runs the function, in seconds. The default is one period.
        """
        what = "the function for once_per()"
        check_callback(body, what, "the lease")
        lease = None
        try:
            # No variable keeps the block: a traceback keeps this frame, and must not keep an interrupted block.
            with self._job_block(name, period, force, ttl, wait, on_lost) as lease:
                result = refuse_unfinished_result(body(lease), what)
                lease._record_success()
                return result
        except LeaseholdError as error:
            if lease is not None or error.code != "already_done":
                raise
            return None

    def run_partitions(
        self,
        group: str,
        count: int,
        body: Callable[[Partition], object],
        *,
        ttl: float = 15.0,
        on_lost: LossHandler = None,
    ) -> None:
        """Joins a partition group, and calls a function on a thread of its own for each partition of this worker.

        The function must return soon after `partition.stopping` is set, and can save its record before. If it returns
        earlier, it runs again after a pause. The call waits through every outage, and returns after `close`. It raises
        the first error of the function, or the refusal of the worker, when all threads have ended.

        count: How many partitions the group has, from 1 to 4,096. All workers must name the same number.
        """
        check_callback(body, WHAT, "the partition")
        self._group_run(group, count, ttl, on_lost).run(body)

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
