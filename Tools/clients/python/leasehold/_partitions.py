"""Runs the work of each partition that a group assigns to this process, on a thread or as a task."""

from __future__ import annotations

import asyncio
import threading
from typing import Any, Awaitable, Callable

from ._arguments import refuse_unfinished_result
from ._blocks import PartitionBlock
from ._callers import start_child
from ._core.group import Group, PartitionHold
from ._lease import AsyncPartition, Partition
from ._runtime import wake_listeners
from ._scope import Scope
from ._work import await_tasks, await_work, ends_call

WHAT = "the function for run_partitions()"


class GroupRun(Scope[Group]):
    """One call of `run_partitions`."""

    #: The first error that ends the call.
    _failure: BaseException | None = None

    def run(self, body: Callable[[Partition], object]) -> None:
        """Returns when the worker has stopped, and all its threads have ended."""

        def work(hold: PartitionHold) -> None:
            try:
                with self._block(hold) as partition:
                    refuse_unfinished_result(body(partition), WHAT)
            except BaseException as error:
                self._handle_error(hold, error)

        self._start()
        threads: dict[int, threading.Thread] = {}
        try:
            while self._is_running:
                while self._activity.grants:
                    hold = self._activity.grants.popleft()
                    # The earlier work of this partition has returned, and at most waits for its release.
                    threads[hold.number] = threading.Thread(target=work, args=[hold], name=hold.options.name)
                    threads[hold.number].start()
                self._session.wait_until(self._activity, self._has_news)
        finally:
            self._session.notify(self._end_command(0.0))
            for thread in threads.values():
                if thread.is_alive():
                    thread.join()
            self._session.clean_up(_flush)
        self._raise_failure()

    async def run_async(self, body: Callable[[AsyncPartition], Awaitable[object]]) -> None:
        """Returns when the worker has stopped, and all its tasks have ended."""

        async def work(block: PartitionBlock, hold: PartitionHold) -> None:
            try:
                async with block as partition:
                    await await_work(body, partition, WHAT)
            except (Exception, asyncio.CancelledError) as error:
                self._handle_error(hold, error)

        await self._start_async()
        tasks: set[asyncio.Task[None]] = set()
        try:
            while self._is_running:
                while self._activity.grants:
                    hold = self._activity.grants.popleft()
                    block = self._block(hold)
                    block._run_as_child()
                    task = start_child(work(block, hold), hold.options.name)
                    tasks.add(task)
                    task.add_done_callback(tasks.discard)
                await self._session.wait_until_async(self._activity, self._has_news)
        except GeneratorExit:
            # A coroutine that is being discarded cannot wait. The group ends with this object.
            raise
        except BaseException:
            await self._stop_async(tasks)
            raise
        await self._stop_async(tasks)
        self._raise_failure()

    async def _stop_async(self, tasks: set[asyncio.Task[None]]) -> None:
        self._session.notify(self._end_command(0.0))
        if cancellation := await await_tasks(tasks, lambda: None):
            raise cancellation
        await self._session.clean_up_async(_flush)

    @property
    def _is_running(self) -> bool:
        return self._failure is None and self._activity.interruption is None

    def _has_news(self) -> bool:
        return bool(self._activity.grants) or not self._is_running

    def _block(self, hold: PartitionHold) -> PartitionBlock:
        session = self._session
        return PartitionBlock(lambda: (session, hold), self._allows_blocking)

    def _handle_error(self, hold: PartitionHold, error: BaseException) -> None:
        if ends_call(hold, error):
            self._failure = self._failure or error
            wake_listeners(self._activity)

    def _raise_failure(self) -> None:
        refusal = self._activity.interruption
        if failure := self._failure or self._activity.hang:
            raise failure
        if refusal is not None and refusal.code != "stopped":
            raise refusal


def _flush(core: Any, ticket: Any, now: float) -> None:
    core.flush(ticket, now)
