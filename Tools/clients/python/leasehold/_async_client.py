"""The client for asyncio."""

from __future__ import annotations

import asyncio
import builtins
import datetime
from typing import Any, Awaitable, Callable, TypeVar

from ._arguments import check_async_callback, check_integer, check_text, check_token
from ._base_client import BaseClient, any_call, put_record_call
from ._blocks import AsyncAcquiredLease
from ._core import calls
from ._core.occurrence import Period
from ._core.results import Holder, JobResult, LeaseStatus, Record
from ._lease import AsyncLease, AsyncPartition
from ._options import ErrorPolicy, LossHandler, capacity_of, job_options, lease_options, work_options
from ._partitions import WHAT
from ._work import JOB, LEAD

Result = TypeVar("Result")


class AsyncClient(BaseClient):
    """Connects to a cluster, and never blocks the event loop. `async with` ends as `with Client()` does.

    It belongs to no event loop, so it can be created at import. Every call can be cancelled.
    """

    __module__ = "leasehold"

    _allows_blocking = False

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        session, command = self._begin_close(asyncio.current_task(), releases_acquired=True)
        await session.clean_up_async(command)

    async def close(self) -> None:
        """Like `Client.close`. It cancels work that has no `grace`, whose block then raises `stopped`."""
        session, command = self._begin_close(asyncio.current_task(), releases_acquired=False)
        await session.clean_up_async(command)

    async def acquire(
        self,
        name: str,
        *,
        ttl: float = 15.0,
        wait: float = 0.0,
        value: str | bytes | None = None,
        capacity: int = 1,
        shared: bool = False,
        lock_delay: float = 0.0,
    ) -> AsyncAcquiredLease:
        """Like `Client.acquire`."""
        options = lease_options(
            name, ttl, wait, value=value, capacity=capacity_of(capacity, shared), lock_delay=lock_delay
        )
        return await self._detached_block(options).acquire_async()

    async def lead(
        self,
        name: str,
        body: Callable[[AsyncLease], Awaitable[Result]],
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
        """Like `Client.lead`. The function has a task of its own. Cancelling the call stops it in order."""
        check_async_callback(body, LEAD, "the lease")
        work = work_options(grace, progress_timeout, on_loss, on_loss_after, on_error)
        return await self._campaign(name, ttl, value, lock_delay, work).run_async(body)

    async def run_job(
        self,
        name: str,
        body: Callable[[AsyncLease], Awaitable[Result]],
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
        """Like `Client.run_job`. The function has a task of its own. Cancelling the call stops it in order."""
        check_async_callback(body, JOB, "the lease")
        job = job_options(once_per, at, once_for, zone, max_attempts, force, next_run)
        work = work_options(grace, progress_timeout, on_loss, on_loss_after)
        return await self._job_call(name, ttl, wait, job, work).run_async(body)

    async def run_partitions(
        self,
        group: str,
        count: int,
        body: Callable[[AsyncPartition], Awaitable[object]],
        *,
        ttl: float = 15.0,
        on_error: ErrorPolicy = "retry",
        grace: float = 0.0,
        progress_timeout: float | None = None,
        on_loss: LossHandler = None,
        on_loss_after: float = 0.0,
    ) -> None:
        """Like `Client.run_partitions`, with a task for each partition. Cancelling the call stops them in order."""
        check_async_callback(body, WHAT, "the partition")
        work = work_options(grace, progress_timeout, on_loss, on_loss_after, on_error)
        await self._group_run(group, count, ttl, work).run_async(body)

    async def check(self, name: str, token: int) -> None:
        """Like `Client.check`."""
        await self._call(calls.check(check_text(name, "name"), check_token(token)))

    async def get(self, name: str) -> LeaseStatus:
        """Like `Client.get`."""
        return await self._call(calls.get(check_text(name, "name")))

    async def list(self, prefix: str = "") -> builtins.list[LeaseStatus]:
        """Like `Client.list`."""
        return await self._call(calls.list_leases(check_text(prefix, "prefix")))

    async def members(self, service: str) -> builtins.list[Holder]:
        """Like `Client.members`."""
        return await self._call(calls.members(check_text(service, "service")))

    async def get_record(self, name: str) -> Record | None:
        """Like `Client.get_record`."""
        return await self._call(calls.get_record(check_text(name, "name")))

    async def list_records(self, prefix: str = "") -> builtins.list[Record]:
        """Like `Client.list_records`."""
        return await self._call(calls.list_records(check_text(prefix, "prefix")))

    async def put_record(
        self, name: str, content: str | bytes, *, version: int | None, ttl: float | None = None
    ) -> int:
        """Like `Client.put_record`. After a cancellation, it may still take effect."""
        return await self._call(put_record_call(name, content, version, ttl))

    async def delete_record(self, name: str, *, version: int) -> None:
        """Like `Client.delete_record`. After a cancellation, it may still take effect."""
        await self._call(calls.delete_record(check_text(name, "name"), check_integer(version, "version")))

    async def call(
        self, method: str, path: str, body: dict[str, Any] | None = None, *, timeout: float | None = None
    ) -> dict[str, Any]:
        """Like `Client.call`."""
        return await self._call(any_call(method, path, body), timeout)

    async def _call(self, call: calls.Call[Result], timeout: float | None = None) -> Result:
        return await self._session().call_async(call, self._timeout(timeout))
