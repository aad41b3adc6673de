"""The context managers for leases and registrations. Each works with `with` and with `async with`."""

from __future__ import annotations

import asyncio
import functools
import sys
from types import FrameType
from typing import Any, Callable, Generic, Sequence, TypeVar, cast

from . import _system
from ._arguments import check_plain_function, is_coroutine_function, refuse_unfinished_result
from ._callers import current_task, identify
from ._core import cleanups
from ._core.activity import Activity
from ._core.claim import Caller
from ._core.core import Core
from ._core.errors import LeaseholdError, LeaseLostError
from ._core.group import PartitionHold
from ._core.hold import Hold, Outcome, WorkState
from ._core.membership import Membership
from ._core.messages import Completed
from ._core.tenure import Ending, Tenure
from ._failures import failure_reason
from ._lease import FORKED, AsyncLease, AsyncPartition, AsyncRegistration, BaseLease, Lease, Partition, Registration
from ._leftovers import Leftovers, call_when_done, find_leftovers, watch_event_loop
from ._runtime import wake_listeners
from ._scope import Scope, Subject, TaskCanceller, cancel_requests
from ._session import Command, Session

Function = TypeVar("Function", bound=Callable[..., Any])
Held = TypeVar("Held", bound=Hold)
ForThread = TypeVar("ForThread")
ForTask = TypeVar("ForTask")

#: For how many seconds the end of a block waits for the release at least.
_MIN_RELEASE_SECONDS = 0.5


class Block(Scope[Subject], Generic[Subject, ForThread, ForTask]):
    """Runs work that can be interrupted. A thread watches an event, and a task is cancelled."""

    #: The task that awaits the task of this block, and how often it was cancelled before.
    _parent: tuple[asyncio.Task[Any], int] | None = None
    #: The frame and the instruction that have called `__enter__`. The activity must not keep the frame, or its
    #: variables would keep a dropped block alive.
    _entry: tuple[FrameType | None, int] | None = None
    #: Whether the task of this block was cancelled, even if the work has caught that or raised another error.
    _was_task_cancelled = False

    def _run_as_child(self) -> None:
        """Lets only the cancellation of the calling task count as a cancellation of the work.

        Before Python 3.13, an error in a `TaskGroup` can leave the task of the work marked as cancelled.
        """
        self._parent = current_task(), cancel_requests(current_task())

    def _for_thread(self) -> ForThread:
        raise NotImplementedError

    def _for_task(self) -> ForTask:
        raise NotImplementedError

    def _finish_work(self, error: BaseException | None, was_cancelled: bool) -> float:
        """Records that the work has ended. Returns how many seconds to wait for the cluster."""
        return cleanups.PATIENCE

    def _final_loss(self) -> LeaseLostError | None:
        """Returns the loss with which the block ends, after the cleanup."""
        return None

    def __enter__(self) -> ForThread:
        self._start()
        try:
            frame = sys._getframe().f_back
            self._entry = frame, frame.f_lasti if frame else 0
            return self._for_thread()
        except BaseException as error:
            self._entry = None, 0
            self._session.clean_up(self._leave_command(error))
            raise

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._entry = None, 0
        self._session.clean_up(self._finish(error))
        self._raise_outcome(error, is_own_cancellation=False)

    async def __aenter__(self) -> ForTask:
        await self._start_async()
        self._canceller = cancel_when_signalled(self._session, self._activity)
        return self._for_task()

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self._activity.listeners.discard(self._canceller)
        has_cancelled, was_cancelled = self._canceller.finish()
        self._was_task_cancelled = has_cancelled or (was_cancelled and self._parent is None)
        if self._parent is not None:
            was_cancelled = cancel_requests(self._parent[0]) > self._parent[1]
        await self._end_async(self._finish(error, was_cancelled), error)
        self._raise_outcome(error, has_cancelled and not was_cancelled and isinstance(error, asyncio.CancelledError))

    def _finish(self, error: BaseException | None, was_cancelled: bool = False) -> Command:
        return self._end_command(self._finish_work(error, was_cancelled))

    def _raise_outcome(self, error: BaseException | None, is_own_cancellation: bool) -> None:
        loss = self._final_loss()
        failure: LeaseholdError | None = loss or self._activity.interruption
        if is_own_cancellation:
            raise failure or LeaseholdError("stopped", "the lease was transferred") from error
        # The work has returned in time after its grace, so the error of its last check is no loss.
        if failure and not loss and isinstance(error, LeaseLostError) and error.reason == "hung":
            raise failure from error
        # Work that has followed a request to end has not failed.
        if failure is None or failure.code == "stopped":
            return
        if isinstance(error, LeaseLostError) and loss and error.name == loss.name:
            return
        if error is None or isinstance(error, Exception):
            raise failure from error


def cancel_when_signalled(session: Session, activity: Activity) -> TaskCanceller:
    """Cancels the calling task whenever the work of the activity must be interrupted."""
    task = current_task()
    urgency, message = functools.partial(_urgency, activity, task), functools.partial(_cancel_message, activity)
    canceller = TaskCanceller(session.runtime, task, urgency, message)
    activity.listeners.add(canceller)
    if _urgency(activity, task):
        canceller.wake()
    return canceller


def _urgency(activity: Activity, task: asyncio.Task[Any]) -> int:
    if isinstance(activity, Hold):
        endings = filter(None, (tenure.ending_for_work(_system.now()) for tenure in activity.tenures))
        if any(ending.is_loss or activity.transferring_task is not task for ending in endings):
            return 2
        if activity.is_interrupted_by_revocation:
            return 1
        if activity.options.work.grace:
            return 0
    return int(activity.interruption is not None)


def _cancel_message(activity: Activity) -> str | None:
    # In the added time, `lease.reason` is still None.
    loss = activity.postponed_loss if isinstance(activity, Hold) else None
    return None if loss is None else loss.reason


class HoldBlock(Block[Held, ForThread, ForTask]):
    """Holds leases."""

    _started_at = 0.0
    _leftovers = Leftovers()

    def _identify(self, thread: Any, task: asyncio.Task[Any] | None) -> Caller:
        watch_event_loop()
        return identify(thread, task, self._activity)

    def _stop_work(self) -> bool:
        """Begins an orderly stop. Returns false if no work runs."""
        if not self._started_at or self._activity.outcome.state is not WorkState.RUNNING:
            return False
        hold = self._activity
        # The work may return before the core has set `stopping`.
        hold.outcome = Outcome(WorkState.INTERRUPTED)
        self._session.notify(
            lambda _, __, now: hold.interrupt(LeaseholdError("stopped", "the call was cancelled"), now)
        )
        return True

    def _verify_start(self) -> None:
        hold = self._activity
        # A signal handler or a busy event loop may have kept the caller from running since the grant.
        hold.outcome = Outcome(loss=self._first_loss(lambda tenure: tenure.ending(_system.now())))
        if error := hold.outcome.loss or hold.interruption:
            raise error
        hold.claims[0].unused_acquire, hold.outcome = None, Outcome(WorkState.RUNNING)
        self._started_at = hold.progress_at = _system.now()

    def _finish_work(self, error: BaseException | None, was_cancelled: bool) -> float:
        hold, now = self._activity, _system.now()
        is_stopped = was_cancelled or hold.interruption is not None or self._session.is_closed
        is_undisturbed = not is_stopped and hold.outcome.state is WorkState.RUNNING
        # The core can send the release as soon as the tenure has ended.
        hold.claims[0].is_job_complete = is_undisturbed and error is None and hold.options.job is not None
        ending = next(filter(None, (tenure.ending(now) or tenure.postponed_loss for tenure in hold.tenures)), None)
        reason = failure_reason(hold, error, ending, self._stop_cause(error, is_undisturbed))
        for claim in hold.claims:
            claim.failure_reason = reason
        # Work that returns by itself has given its calls up on purpose, for example after a timeout.
        has_returned = is_undisturbed and error is None and ending is None
        if (hold.executor_calls or hold.children) and not has_returned:
            was_task_cancelled = self._was_task_cancelled or isinstance(error, asyncio.CancelledError)
            self._leftovers = find_leftovers(hold, has_raised=error is not None, was_cancelled=was_task_cancelled)
            hold.outlives_block = bool(self._leftovers.cancelled_calls or self._leftovers.background_work)
        loss = self._first_loss(lambda tenure: tenure.finish(now, keeps_renewals=hold.outlives_block))
        wake_listeners(hold)
        if any(tenure.is_transferred for tenure in hold.tenures):
            state = WorkState.TRANSFERRED
        elif is_undisturbed and loss is None:
            state = WorkState.RETURNED if error is None else WorkState.FAILED
        else:
            state = WorkState.HUNG if is_undisturbed and loss and loss.reason == "hung" else WorkState.INTERRUPTED
        hold.outcome = Outcome(state, loss, now - self._started_at)
        seconds = min(hold.options.timeout, min(tenure.valid_until for tenure in hold.tenures) - now)
        seconds = max(seconds, cleanups.success_seconds(hold.claims[0], now))
        if is_stopped or loss or not (error is None or isinstance(error, Exception)):
            seconds = min(seconds, cleanups.PATIENCE)
        return max(_MIN_RELEASE_SECONDS, seconds)

    def _end_command(self, seconds: float) -> Command:
        end, session, hold = super()._end_command(seconds), self._session, self._activity
        if not hold.outlives_block:
            return end
        cancelled_calls, background_work = self._leftovers
        block_ended_at = _system.now()

        def await_background_work(core: Core, ticket: Any, now: float) -> None:
            hold.await_background_work(background_work, block_ended_at, functools.partial(end, core, None), now)

        def leave_block(core: Core, ticket: Any, now: float) -> None:
            hold.outlive_block(now)
            if ticket is not None:
                core.effects.append(Completed(ticket))

        call_when_done(cancelled_calls, lambda: session.notify(await_background_work))
        return leave_block

    def _stop_cause(self, error: BaseException | None, is_undisturbed: bool) -> str | None:
        """Returns why the work was asked to stop, or None."""
        if self._activity.interruption is not None:
            return self._activity.interruption.message
        if self._session.is_closed:
            return "the client was closed"
        # Before Python 3.11, only the error shows that the caller's own task was cancelled.
        is_cancelled = self._parent is None and isinstance(error, asyncio.CancelledError)
        return "the call was cancelled" if is_cancelled or not is_undisturbed else None

    def _first_loss(self, ending_of: Callable[[Tenure], Ending | None]) -> LeaseLostError | None:
        is_current, tenures = self._session.runtime.is_current, self._activity.tenures
        endings = [(tenure.name, ending_of(tenure) if is_current else FORKED) for tenure in tenures]
        return next((ending.error(name) for name, ending in endings if ending and ending.is_loss), None)

    def _final_loss(self) -> LeaseLostError | None:
        hold = self._activity
        if hold.loss and not hold.outcome.loss:
            # Only the release has revealed it. `on_loss` has that object, and a traceback belongs to one thread.
            hold.outcome = hold.outcome._replace(loss=LeaseLostError(hold.loss.name, hold.loss.reason))
        return hold.outcome.loss


class LeaseBlock(HoldBlock[Hold, Lease, AsyncLease]):
    """What `lease` returns: a context manager for one use, or a decorator."""

    __module__ = "leasehold"

    def _for_thread(self) -> Lease:
        return Lease(self._session, self._activity)

    def _for_task(self) -> AsyncLease:
        return AsyncLease(self._session, self._activity)

    def __call__(self, function: Function) -> Function:
        """Holds the lease during each call of a function, or of a coroutine function."""
        what = f"the function {getattr(function, '__qualname__', function)} under client.lease()"
        if isinstance(function, type):
            raise TypeError("client.lease() would protect only the constructor of a class; decorate its methods")

        async def await_with_lease(*arguments: Any, **keywords: Any) -> Any:
            async with LeaseBlock(self._prepare, self._allows_blocking):
                return refuse_unfinished_result(await function(*arguments, **keywords), what)

        def call_with_lease(*arguments: Any, **keywords: Any) -> Any:
            with LeaseBlock(self._prepare, self._allows_blocking):
                return refuse_unfinished_result(function(*arguments, **keywords), what)

        if is_coroutine_function(function):
            return cast(Function, functools.wraps(function)(await_with_lease))
        check_plain_function(function, what)
        if not self._allows_blocking:
            raise TypeError(f"{what} must be defined with `async def`; Client takes plain functions")
        return cast(Function, functools.wraps(function)(call_with_lease))


class LeasesBlock(HoldBlock[Hold, tuple[Lease, ...], tuple[AsyncLease, ...]]):
    """What `leases` returns: a context manager for one use."""

    __module__ = "leasehold"

    def __init__(
        self, prepare: Callable[[], tuple[Session, Hold]], allows_blocking: bool, names: Sequence[str]
    ) -> None:
        super().__init__(prepare, allows_blocking)
        self._names = names

    def _in_order(self, create: Callable[[Session, Hold, int], ForTask]) -> tuple[ForTask, ...]:
        hold = self._activity
        leases = {tenure.name: create(self._session, hold, index) for index, tenure in enumerate(hold.tenures)}
        return tuple(leases[name] for name in self._names)

    def _for_thread(self) -> tuple[Lease, ...]:
        return self._in_order(Lease)

    def _for_task(self) -> tuple[AsyncLease, ...]:
        return self._in_order(AsyncLease)


class DetachedBlock(HoldBlock[Hold, None, None]):
    """The time between `acquire` and `release`."""

    def acquire(self) -> AcquiredLease:
        """Returns the lease when it is held."""
        self._start()
        return self._detach(AcquiredLease(self._session, self._activity, self))

    async def acquire_async(self) -> AsyncAcquiredLease:
        """Like `acquire`."""
        await self._start_async()
        return self._detach(AsyncAcquiredLease(self._session, self._activity, self))

    def release_command(self) -> Command:
        """Ends the tenure, and returns the command that releases the lease."""
        return self._finish(None)

    def _identify(self, thread: Any, task: asyncio.Task[Any] | None) -> Caller:
        # Any thread or task can release this lease, so a wait for it is no deadlock.
        return identify(thread, task)._replace(needs=frozenset())

    def _detach(self, lease: ForTask) -> ForTask:
        # A caller that keeps only the token still relies on the lease.
        self._activity.reference = None
        return lease


class _Acquired(BaseLease):
    def __init__(self, session: Session, hold: Hold, block: DetachedBlock) -> None:
        super().__init__(session, hold)
        self._block = block


class AcquiredLease(_Acquired, Lease):
    """What `Client.acquire` returns."""

    __module__ = "leasehold"

    def release(self) -> None:
        """Releases the lease. It can be repeated, and raises nothing: call `check` before it to learn of a loss."""
        self._session.clean_up(self._block.release_command())


class AsyncAcquiredLease(_Acquired, AsyncLease):
    """What `AsyncClient.acquire` returns. A loss cancels no task."""

    __module__ = "leasehold"

    async def release(self) -> None:
        """Like `AcquiredLease.release`. A cancellation does not end the request."""
        await self._session.clean_up_async(self._block.release_command())


class PartitionBlock(HoldBlock[PartitionHold, Partition, AsyncPartition]):
    """Adopts a partition that its group has acquired."""

    def _for_thread(self) -> Partition:
        return Partition(self._session, self._activity)

    def _for_task(self) -> AsyncPartition:
        return AsyncPartition(self._session, self._activity)


class RegistrationBlock(Block[Membership, Registration, AsyncRegistration]):
    """What `register` returns: a context manager for one use."""

    __module__ = "leasehold"

    def _for_thread(self) -> Registration:
        return Registration(self._session, self._activity)

    def _for_task(self) -> AsyncRegistration:
        return AsyncRegistration(self._session, self._activity)
