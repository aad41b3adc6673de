"""The client for asyncio."""

from __future__ import annotations

import asyncio
import builtins
from typing import Any, Awaitable, Callable, TypeVar

from ._arguments import check_async_callback, check_awaitable, check_integer, check_text, refuse_unfinished_result
from ._base_client import BaseClient, LossHandler, any_call, put_record_call
from ._core import calls
from ._core.errors import LeaseholdError
from ._core.results import Holder, LeaseStatus, Record
from ._lease import AsyncLease, AsyncPartition
from ._partitions import WHAT

Result = TypeVar("Result")


class AsyncClient(BaseClient):
    """Connects to a cluster, and never blocks the event loop. `async with AsyncClient()` closes it at the end.

    It belongs to no event loop, so it can be created at import. Every call can be cancelled.
    """

    __module__ = "leasehold"

    _allows_blocking = False

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Like `Client.close`. It cancels the tasks that are inside a block, which then raises `stopped`."""
        session, command = self._begin_close()
        await session.clean_up_async(command)

    async def lead(
        self,
        name: str,
        body: Callable[[AsyncLease], Awaitable[Result]],
        *,
        ttl: float = 15.0,
        value: str | bytes | None = None,
        on_lost: LossHandler = None,
    ) -> Result | None:
        """Like `Client.lead`. A loss and `close` cancel the function. Returns None after `close`."""
        what = "the function for lead()"
        check_async_callback(body, what, "the lease")
        while True:
            block = self._lead_block(name, ttl, value, on_lost)
            try:
                async with block as lease:
                    return refuse_unfinished_result(await check_awaitable(body(lease), what), what)
            except Exception as error:
                if not self._campaigns_again(name, block, error):
                    return None
                if block.was_cancelled:
                    # The function has caught the cancellation, which must still end the campaign.
                    raise asyncio.CancelledError from error

    async def once_per(
        self,
        name: str,
        period: float,
        body: Callable[[AsyncLease], Awaitable[Result]],
        *,
        force: bool = False,
        ttl: float = 15.0,
        wait: float | None = None,
        on_lost: LossHandler = None,
    ) -> Result | None:
        """Like `Client.once_per`."""
        what = "the function for once_per()"
        check_async_callback(body, what, "the lease")
        lease = None
        try:
            async with self._job_block(name, period, force, ttl, wait, on_lost) as lease:
                result = refuse_unfinished_result(await check_awaitable(body(lease), what), what)
                lease._record_success()
                return result
        except LeaseholdError as error:
            if lease is not None or error.code != "already_done":
                raise
            return None

    async def run_partitions(
        self,
        group: str,
        count: int,
        body: Callable[[AsyncPartition], Awaitable[object]],
        *,
        ttl: float = 15.0,
        on_lost: LossHandler = None,
    ) -> None:
        """Like `Client.run_partitions`, with a task for each partition.

        A task is cancelled when its partition moves, and can still save its record then.
        """
        check_async_callback(body, WHAT, "the partition")
        await self._group_run(group, count, ttl, on_lost).run_async(body)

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
