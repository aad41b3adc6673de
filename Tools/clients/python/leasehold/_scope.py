"""Ties an activity of the core to a `with` or `async with` block."""

from __future__ import annotations

import asyncio
from typing import Any, Callable, Generic, NoReturn, TypeVar

from ._callers import current_task, identify
from ._core import cleanups
from ._core.activity import Activity
from ._core.claim import Caller
from ._core.errors import LeaseholdError
from ._runtime import BlockReference, Runtime, wake_listeners
from ._session import Command, Session

Subject = TypeVar("Subject", bound=Activity)

#: After how many seconds a request to end looks again at a task that is handling another cancellation.
_RECHECK_SECONDS = 0.05


class TaskCanceller:
    """Cancels the task of a block, and tells its own cancellations from others, as `asyncio.timeout` does."""

    def __init__(
        self, runtime: Runtime, task: asyncio.Task[Any], urgency: Callable[[], int], message: Callable[[], str | None]
    ) -> None:
        """The task is cancelled with `message` whenever `urgency` grows: 1 asks the work to end, and 2 is a loss."""
        self._message = message
        self._runtime, self._task, self._urgency = runtime, task, urgency
        self._earlier_requests = cancel_requests(task)
        self._signalled = self._own_requests = 0
        self._is_active = True

    def wake(self) -> None:
        """Lets the event loop look at the urgency. Any thread can call this."""
        self._runtime.call_in_loop(self._task.get_loop(), self._cancel)

    def _cancel(self) -> None:
        urgency = self._urgency() if self._is_active else 0
        if urgency > self._signalled:
            # Only a loss interrupts the cleanup of a task that is already cancelled.
            if urgency > 1 or cancel_requests(self._task) <= self._earlier_requests:
                self._signalled = urgency
                self._own_requests += self._task.cancel(self._message())
            else:
                # That cancellation may end inside the block, as the one of `asyncio.timeout` does.
                self._task.get_loop().call_later(_RECHECK_SECONDS, self._cancel)

    def finish(self) -> tuple[bool, bool]:
        """Returns whether this object has cancelled the task, and whether something else has."""
        self._is_active = False
        if hasattr(self._task, "uncancel"):
            for _ in range(self._own_requests):
                self._task.uncancel()
        return self._own_requests > 0, cancel_requests(self._task) > self._earlier_requests


def cancel_requests(task: asyncio.Task[Any]) -> int:
    """How many cancellations of a task are pending. Python counts them from version 3.11 on."""
    return int(task.cancelling()) if hasattr(task, "cancelling") else 0


class Scope(Generic[Subject]):
    """One use of an activity. The activity ends with the block, and at the latest when this object is discarded."""

    _session: Session
    _activity: Subject

    def __init__(self, prepare: Callable[[], tuple[Session, Subject]], allows_blocking: bool) -> None:
        # The session is chosen at each use, because a decorated function may be called in a forked process.
        self._prepare, self._allows_blocking = prepare, allows_blocking
        self._unused = [True]

    def __reduce__(self) -> NoReturn:
        raise TypeError("a block or a watch cannot be copied or sent to another process; pass the client")

    def _verify_start(self) -> None:
        """Raises if the work must not begin after all."""

    def _identify(self, thread: Any, task: asyncio.Task[Any] | None) -> Caller:
        return identify(thread, task)

    def _begin(self, task: asyncio.Task[Any] | None) -> Command:
        if task is None and not self._allows_blocking:
            raise TypeError("AsyncClient never blocks the event loop: use `async with` or `async for`")
        try:
            self._unused.pop()
        except IndexError:
            raise RuntimeError("this object works for one block; call the client again") from None
        session, activity = self._session, self._activity = self._prepare()
        runtime = session.runtime
        activity.caller = self._identify(runtime.owner(), task)
        reference = BlockReference(self, runtime.dropped_blocks.append)
        reference.session, reference.activity = session, activity
        activity.reference = reference
        return session.start_command(activity)

    def _end_command(self, seconds: float) -> Command:
        # The command must not keep this object from being discarded.
        activity = self._activity

        def end(core: Any, ticket: Any, now: float) -> None:
            core.end(activity, seconds, ticket, now)
            wake_listeners(activity)

        return end

    def _leave_command(self, error: BaseException) -> Command:
        # After a failure of the cluster, the caller has waited long enough.
        has_failed = isinstance(error, LeaseholdError) and error.error_class not in ("final", "busy")
        return self._end_command(0.0 if has_failed else cleanups.PATIENCE)

    def _start(self) -> None:
        command = self._begin(None)
        try:
            self._session.perform(command)
            self._verify_start()
        except BaseException as error:
            self._session.clean_up(self._leave_command(error))
            raise

    async def _start_async(self) -> None:
        command = self._begin(current_task())
        try:
            await self._session.perform_async(command)
            self._verify_start()
        except BaseException as error:
            await self._end_async(self._leave_command(error), error)
            raise

    async def _end_async(self, command: Command, error: BaseException | None) -> None:
        if isinstance(error, GeneratorExit):
            # A coroutine that is being discarded cannot wait.
            self._session.notify(command)
        else:
            await self._session.clean_up_async(command)
