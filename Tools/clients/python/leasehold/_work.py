"""Calls the work of a leader, a job or a partition, and decides what follows its failure."""

from __future__ import annotations

import asyncio
import logging
import random
from typing import Any, Awaitable, Callable, Collection, Coroutine, TypeVar

from ._arguments import WrongFunctionError, check_awaitable, refuse_unfinished_result
from ._blocks import LeaseBlock
from ._callers import start_child
from ._core.claim import Options
from ._core.core import Core
from ._core.errors import LeaseholdError, LeaseLostError
from ._core.hold import Hold, WorkState
from ._core.messages import PARSE_ERRORS, Completed
from ._core.results import JobResult, parse_job_run
from ._core.timers import STABLE_WORK, pause_after_failure
from ._lease import AsyncLease, Lease
from ._runtime import current_runtime
from ._session import Session

Result = TypeVar("Result")

LEAD = "the function for lead()"
JOB = "the function for run_job()"


def _is_stop(error: BaseException | None) -> bool:
    return isinstance(error, LeaseholdError) and error.code == "stopped"


def _is_loss_or_stop(error: BaseException) -> bool:
    return isinstance(error, LeaseLostError) or _is_stop(error)


def ends_call(hold: Hold, error: BaseException) -> bool:
    """Whether an error from a block ends `lead` or a partition worker. Otherwise, a failure of the work is logged."""
    options, outcome, is_cancellation = hold.options, hold.outcome, isinstance(error, asyncio.CancelledError)
    if outcome.state is WorkState.NOT_STARTED:
        return not (is_cancellation or _is_loss_or_stop(error))
    if isinstance(error, WrongFunctionError) or not (is_cancellation or isinstance(error, Exception)):
        return True
    # Only the parent process waits for the lease again.
    if (outcome.has_failed and options.work.stops_on_error) or (outcome.loss and outcome.loss.reason == "forked"):
        return True
    cause = error.__cause__ if error is outcome.loss else error
    if outcome.has_failed and not outcome.loss:
        current_runtime().log.add(
            logging.WARNING, f"the work of {options.name} failed, and runs again: {cause!r}", cause
        )
    elif isinstance(cause, Exception) and not _is_loss_or_stop(cause):
        current_runtime().log.add(logging.WARNING, f"the work of {options.name} failed at its end: {cause!r}")
    return False


async def await_work(body: Callable[[Any], Awaitable[Result]], lease: AsyncLease, what: str) -> Result:
    """Calls a coroutine function, and refuses work that would outlast the call."""
    return refuse_unfinished_result(await check_awaitable(body(lease), what), what)


async def await_tasks(
    tasks: Collection[asyncio.Task[Any]], stop: Callable[[], object]
) -> asyncio.CancelledError | None:
    """Waits for all tasks, so that no work outlives its call. The first cancellation calls `stop`, and is returned."""
    cancellation = None
    while not all(task.done() for task in tasks):
        try:
            await asyncio.wait(tasks)
        except asyncio.CancelledError as error:
            if cancellation is None:
                cancellation = error
                stop()
    return cancellation


async def _run_in_child(block: LeaseBlock, coroutine: Coroutine[Any, Any, Result], name: str) -> Result:
    """Runs a block in a task of its own, so that the cancellation of the caller becomes an orderly stop."""
    block._run_as_child()
    task = start_child(coroutine, name)
    cancellation = await await_tasks([task], lambda: block._stop_work() or task.cancel())
    if cancellation and (task.cancelled() or task.exception() is None or _is_stop(task.exception())):
        raise cancellation
    return task.result()


def _block_for(session: Session, hold: Hold) -> LeaseBlock:
    """A thread must keep the result in no variable: a traceback would then keep a block whose end was interrupted."""
    return LeaseBlock(lambda: (session, hold), allows_blocking=True)


class Campaign:
    """One call of `lead`."""

    def __init__(self, session: Session, options: Options) -> None:
        self._session, self._failures = session, 0
        #: The hold for the next attempt. None when the call is over.
        self._hold: Hold | None = Hold([options.name], options)

    def run(self, body: Callable[[Lease], Result]) -> Result | None:
        """Returns the result of the work, or None after a stop."""
        while hold := self._hold:
            try:
                with _block_for(self._session, hold) as lease:
                    return refuse_unfinished_result(body(lease), LEAD)
            except Exception as error:
                if ends_call(hold, error):
                    raise
                self._plan_attempt(hold)
        return None

    async def run_async(self, body: Callable[[AsyncLease], Awaitable[Result]]) -> Result | None:
        """Like `run`."""
        result = None
        while hold := self._hold:
            block = _block_for(self._session, hold)
            result = await _run_in_child(block, self._attempt(block, hold, body), hold.options.name)
            if self._hold is not None and hold.outlives_block:
                await self._await_end(hold)
        return result

    async def _await_end(self, hold: Hold) -> None:
        # After a loss, the cluster would grant the lease again while a call of the earlier attempt still runs.
        await self._session.wait_until_async(hold, lambda: hold.has_ended or self._session.is_closed)

    async def _attempt(
        self, block: LeaseBlock, hold: Hold, body: Callable[[AsyncLease], Awaitable[Result]]
    ) -> Result | None:
        try:
            async with block as lease:
                result = await await_work(body, lease, LEAD)
        except (Exception, asyncio.CancelledError) as error:
            if ends_call(hold, error):
                raise
            self._plan_attempt(hold)
            return None
        self._hold = None
        return result

    def _plan_attempt(self, hold: Hold) -> None:
        outcome, self._hold = hold.outcome, None
        self._failures = (0 if outcome.duration >= STABLE_WORK else self._failures) + outcome.has_failed
        pause = pause_after_failure(random.SystemRandom(), self._failures) if outcome.has_failed else 0.0
        is_over = outcome.state in (WorkState.NOT_STARTED, WorkState.TRANSFERRED) and not outcome.loss
        if not (is_over or self._session.is_closed):
            self._hold = Hold(hold.names, hold.options._replace(was_accepted=True), pause)


class JobCall:
    """One call of `run_job`."""

    def __init__(self, session: Session, options: Options, occurrence: str) -> None:
        self._session, self._hold, self._occurrence = session, Hold([options.name], options), occurrence

    def run(self, body: Callable[[Lease], Result]) -> JobResult[Result]:
        """Runs the work, unless its occurrence has succeeded."""
        try:
            with _block_for(self._session, self._hold) as lease:
                value = refuse_unfinished_result(body(lease), JOB)
                # The program can set this event itself.
                if lease.stopping.is_set():
                    raise self._stop_error()
        except LeaseholdError as error:
            return self._skipped(error)
        finally:
            if self._hold.has_unconfirmed_success:
                self._session.clean_up(self._give_up_success)
                self._session.runtime.log.wait_until_written()
        return self._ran(value)

    async def run_async(self, body: Callable[[AsyncLease], Awaitable[Result]]) -> JobResult[Result]:
        """Like `run`."""

        async def attempt() -> JobResult[Result]:
            try:
                async with block as lease:
                    value = await await_work(body, lease, JOB)
            except LeaseholdError as error:
                return self._skipped(error)
            except asyncio.CancelledError:
                await await_warning()
                raise
            await await_warning()
            return self._ran(value)

        async def await_warning() -> None:
            if self._hold.has_unconfirmed_success:
                await self._session.clean_up_async(self._give_up_success)
                await self._session.runtime.log.wait_until_written_async()

        block = _block_for(self._session, self._hold)
        return await _run_in_child(block, attempt(), self._hold.options.name)

    def _give_up_success(self, core: Core, ticket: Any, now: float) -> None:
        """Completes the ticket when the success is recorded after all, or the core has warned that it is not."""
        if self._hold.has_given_up_success:
            core.effects.append(Completed(ticket))
        else:
            core.cut_cleanup_short(self._hold, ticket, now)

    def _stop_error(self) -> LeaseholdError:
        return LeaseholdError("stopped", f"the job {self._hold.options.name} was stopped, so this run is no success")

    def _ran(self, value: Result) -> JobResult[Result]:
        if self._hold.outcome.state is not WorkState.RETURNED:
            raise self._stop_error()
        return JobResult(self._occurrence, value)

    def _skipped(self, error: LeaseholdError) -> JobResult[Any]:
        if self._hold.tenures or error.code != "already_done":
            raise error
        try:
            return JobResult(self._occurrence, None, parse_job_run(error.details))
        except PARSE_ERRORS:
            raise error from None
