"""Acquires the leases of one block, and supervises its work."""

from __future__ import annotations

import enum
import functools
import math
from typing import Any, Callable, NamedTuple, Sequence

from . import calls
from .activity import Activity
from .claim import Caller, Claim, Options, end_reason
from .core import Core
from .errors import HeldError, LeaseholdError, LeaseLostError, parse_revocation
from .messages import Changed, Completed, LossPolicyDue, Notice
from .requests import Result
from .results import paused_error
from .tenure import Ending, Tenure

#: For how many seconds a wait that has timed out, or a transfer, tries to read the holder and the pauses.
_HOLDER_READ_TIMEOUT = 1.0
#: After how many seconds work without a grace is overdue, once it should stop.
_STOP_TIMEOUT = 10.0
#: After how many seconds work is overdue that was interrupted at the end of its grace.
_RETURN_TIMEOUT = 1.0
#: The first and the longest interval in seconds between two warnings of overdue work.
_FIRST_WARNING_INTERVAL, _MAX_WARNING_INTERVAL = 10.0, 3600.0
#: After how many seconds the client warns that it is still trying to record the success of a job.
_SLOW_SUCCESS_SECONDS = 5.0
#: For how many seconds after the end of its block a release waits for background work, and how often it looks.
_BACKGROUND_TIMEOUT = 10.0
_BACKGROUND_POLL_INTERVAL = 0.1


class WorkState(enum.Enum):
    """How far the work has come, or how it has ended."""

    NOT_STARTED = enum.auto()
    RUNNING = enum.auto()
    #: It has returned by itself.
    RETURNED = enum.auto()
    #: It has raised an error by itself.
    FAILED = enum.auto()
    #: It has hung without a stop. It counts as failed.
    HUNG = enum.auto()
    #: A stop, a cancellation or a loss has asked it to end, so it may have returned halfway.
    INTERRUPTED = enum.auto()
    TRANSFERRED = enum.auto()


class Outcome(NamedTuple):
    """What has become of the work."""

    state: WorkState = WorkState.NOT_STARTED
    #: The loss with which the block ends.
    loss: LeaseLostError | None = None
    #: For how many seconds the work has run.
    duration: float = 0.0

    @property
    def has_failed(self) -> bool:
        """Whether the work has failed or hung without a stop or an earlier loss."""
        return self.state in (WorkState.FAILED, WorkState.HUNG)


class BackgroundWork(NamedTuple):
    """A child process, or an executor call that was not cancelled. It may be an idle helper that never ends."""

    description: str
    #: Any thread can call it. It neither blocks nor raises.
    has_ended: Callable[[], bool]


class Hold(Activity):
    """One or several leases with the same options. They are acquired in the byte order of their names.

    When the ticket is completed without an error, each of `claims` has a tenure, and the list no longer changes.
    """

    core: Core

    def __init__(self, names: Sequence[str], options: Options, pause: float = 0.0) -> None:
        """The first acquire follows after `pause` seconds."""
        super().__init__()
        self.options, self.on_loss = options, options.work.on_loss
        #: When the work has last made progress. Any thread can set it.
        self.progress_at = math.inf
        #: The driver's task that has begun a transfer.
        self.transferring_task: Any = None
        #: The driver's unfinished calls on other threads, and its child processes, that have begun inside the block.
        self.executor_calls: dict[Any, Any] = {}
        self.children: dict[Any, BackgroundWork] = {}
        #: Only the caller sets it. Its state is final before the end.
        self.outcome = Outcome()
        #: The first loss that the core has noticed. Any thread can read it.
        self.loss: LeaseLostError | None = None
        #: Whether a revocation interrupts the work, although its loss is postponed. Any thread can read it.
        self.is_interrupted_by_revocation = False
        #: Whether the core has warned that the job may run again.
        self.has_given_up_success = False
        self.names = sorted(set(names), key=str.encode)
        self._pause = pause
        self._is_stopping = self._is_overdue = self._is_exiting = False
        self._has_grace_ended = False
        #: Whether the work can still become overdue or hang.
        self._is_supervised = True
        self._asked_to_stop_at = math.inf
        #: The leases that are still renewed for overdue work.
        self._overdue_names: list[str] = []
        self._warning_interval = _FIRST_WARNING_INTERVAL
        #: One for each name, once all are held. Any thread can read it.
        self.tenures: list[Tenure] = []
        self._ticket: Any = None
        self._wait_until = 0.0

    @property
    def delays_close(self) -> bool:
        return bool(self.tenures) and not self.has_ended and not self._is_overdue

    @property
    def postponed_loss(self) -> Ending | None:
        """The loss of a lease that was revoked with added time. Any thread can read it."""
        return next((tenure.postponed_loss for tenure in self.tenures if tenure.postponed_loss), None)

    def start(self, ticket: Any, now: float) -> None:
        self._ticket = ticket
        if self._pause:
            self.core.timers.set(self._acquire_first, now + self._pause)
        else:
            self._acquire_first(now)

    def end(self, now: float) -> None:
        self._end_supervision()
        for timer in (self._acquire_first, self._interrupt_revoked, self._apply_loss_policy):
            self.core.timers.discard(timer)
        if self._ticket is not None:
            self._fail(LeaseholdError("stopped", f"the wait for {self.names[0]} was given up"), now)
        if self.has_unconfirmed_success:
            self.core.timers.set(self._warn_of_slow_success, now + _SLOW_SUCCESS_SECONDS)

    def outlive_block(self, now: float) -> None:
        """Supervises the work that the block has left behind, as after a stop."""
        # The task of the block is free again, so its `close` must wait for this work like any other.
        self.caller = Caller()
        # A revocation alone makes no work overdue. The grace then begins at the loss.
        if self.postponed_loss is None:
            self._begin_grace(now)

    def await_background_work(
        self, background_work: Sequence[BackgroundWork], block_ended_at: float, end: Callable[[float], None], now: float
    ) -> None:
        """Calls `end` with the time when the background work has ended, or has had its time.

        The block's own work has returned by now. An idle helper must not count as overdue or hung, because a loss
        policy could then end a healthy process.
        """
        remaining = list(background_work)
        deadline = block_ended_at + _BACKGROUND_TIMEOUT

        def poll(now: float) -> None:
            while remaining and remaining[-1].has_ended():
                remaining.pop()
            if remaining and now < deadline:
                return self.core.timers.set(poll, min(deadline, now + _BACKGROUND_POLL_INTERVAL))
            if running := [work.description for work in remaining if not work.has_ended()]:
                self._warn_of_background_work(running, now - block_ended_at)
            end(now)

        self._end_supervision()
        poll(now)

    def _warn_of_background_work(self, descriptions: Sequence[str], seconds: float) -> None:
        names = ", ".join(f'"{name}"' for name in self.names)
        text = (
            f"releasing {names} although work that the block has started is still running {seconds:.0f} s after its "
            f"end: {', '.join(descriptions)}; that work can run beside the next holder, so end it in `finally`, or "
            "start it outside the block if it needs no lease"
        )
        self.core.effects.append(Notice(text))

    def _end_supervision(self) -> None:
        self._is_supervised = False
        for timer in (self._check_progress, self._end_grace, self._handle_overdue_work, self._warn_of_overdue_work):
            self.core.timers.discard(timer)

    def handle_cleanup_end(self, now: float) -> None:
        self.core.timers.discard(self._warn_of_slow_success)
        if self.has_given_up_success or not self.has_unconfirmed_success:
            return
        claim = self.claims[0]
        cause: object = claim.success_error or "its lease had ended"
        if claim.cleanup is not None:
            cause = self.core.requests.error_of(claim.cleanup) or "the cluster has not answered"
        self.core.effects.append(
            Notice(f"the job {self.names[0]} may run again: its success is not confirmed: {cause}")
        )
        self.has_given_up_success = True

    def _warn_of_slow_success(self, now: float) -> None:
        text = f"the job {self.names[0]} has succeeded, and the client is still trying to record that"
        self.core.effects.append(Notice(text))

    def interrupt(self, error: LeaseholdError, now: float) -> None:
        super().interrupt(error, now)
        if self._ticket is not None:
            self._fail(self.interruption, now)
        self._begin_grace(now)

    def handle_exit(self, now: float) -> None:
        self._is_exiting = True
        if self._ticket is not None:
            # This ends a thread without a traceback.
            self._fail(SystemExit(), now)
        super().handle_exit(now)

    def handle_revealed_loss(self, error: LeaseLostError, now: float) -> None:
        if self.loss is None or error.name in self._overdue_names:
            self.core.effects.append(Notice(str(error)))
        self._handle_loss(None, error, now)

    def transfer(self, claim: Claim, tenure: Tenure, successor: str, ticket: Any, now: float) -> None:
        """Signals the work, and then passes a lease to a waiting claim.

        The signal cannot be undone, so a read comes first: the holder of a paused lease keeps it.
        """

        def finish(error: LeaseholdError | None, now: float) -> None:
            tenure.is_transfer_planned = False
            self.core.effects.append(Completed(ticket, error=error))
            self.core.claims.end_transfer(claim, now)

        def handle_result(result: Result, now: float) -> None:
            error = result.error
            if error and (reason := end_reason(error)):
                error = LeaseLostError(tenure.name, reason, revocation=parse_revocation(error.details))
            finish(error, now)

        def handle_pages(pages: Any, _: Any, now: float) -> None:
            if (ending := tenure.ending_for_work(now)) and not tenure.is_transferred:
                return finish(ending.error(tenure.name), now)
            if pages and (refusal := paused_error(pages[0])):
                return finish(refusal, now)
            self.core.claims.begin_transfer(claim, tenure, now)
            self._begin_grace(now)
            self.core.effects.append(Changed(self))
            self.core.holder.transfer(claim, successor, handle_result, now)

        if ending := tenure.ending_for_work(now):
            raise ending.error(tenure.name)
        if claim.is_transferring:
            raise LeaseLostError(tenure.name, "transferred")
        claim.is_transferring = tenure.is_transfer_planned = True
        self._read_lease(tenure.name, handle_pages, now)

    def _read_lease(self, name: str, ticket: Any, now: float) -> None:
        self.core.calls.start(calls.get(name), min(_HOLDER_READ_TIMEOUT, self.options.timeout), ticket, now)

    # Acquiring

    def _acquire_first(self, now: float) -> None:
        if self._ticket is not None:
            self._wait_until = now + self.options.wait
            self._acquire_next(self.options.wait, now)

    def _acquire_next(self, wait: float, now: float) -> None:
        options = self.options._replace(name=self.names[len(self.claims)], wait=wait)
        claim = Claim(options, self.caller, self)
        claim.early_loss_ticket = functools.partial(self._handle_result, claim)
        self.claims.append(claim)
        self.core.claims.acquire(claim, claim.early_loss_ticket, now, has_waited=self.options.wait > 0)

    def _handle_result(self, claim: Claim, _: Any, error: BaseException | None, now: float) -> None:
        if self._ticket is None or claim not in self.claims:
            return
        tenures = [claim.tenure for claim in self.claims if claim.tenure]
        for tenure in tenures:
            if error is None and (ending := tenure.ending(now)):
                error = ending.error(tenure.name)
        wait = max(0.0, self._wait_until - now)
        if isinstance(error, LeaseLostError) and wait > 0:
            self._close_claims(now)
            self.claims = []
            self._acquire_next(wait, now)
        elif isinstance(error, HeldError) and claim.options.wait and error.details.get("holder") is None:
            self._close_claims(now)
            self._fail_with_holder(claim.options.name, error, now)
        elif error is not None:
            self._fail(error, now)
        elif len(self.claims) < len(self.names):
            self._acquire_next(wait, now)
        else:
            for claim in self.claims:
                self.core.claims.begin_work(claim, self._handle_loss, self._handle_revocation)
            ticket, self._ticket, self.tenures = self._ticket, None, tenures
            self.core.effects.append(Completed(ticket))
            self._expect_progress(now)

    def _fail_with_holder(self, name: str, error: HeldError, now: float) -> None:
        def handle_pages(pages: Any, _: Any, now: float) -> None:
            own = [claim.id for claim in self.claims]
            holder = next((one for one in pages[0].holders if one.claim_id not in own), None) if pages else None
            if holder is not None:
                error.message = f"{holder.label} holds the lease: {error.message}"
                error.details.update(
                    holder=holder.label, token=str(holder.token), remaining_ms=round(holder.remaining * 1000)
                )
            if self._ticket is not None:
                refusal = paused_error(pages[0]) if pages else None
                self._fail(refusal or error, now)

        self._read_lease(name, handle_pages, now)

    def _fail(self, error: BaseException | None, now: float) -> None:
        ticket, self._ticket = self._ticket, None
        self._close_claims(now)
        self.core.effects.append(Completed(ticket, error=error))

    def _close_claims(self, now: float) -> None:
        for claim in self.claims:
            self.core.claims.close(claim, None, now)

    # Supervising the work

    def _expect_progress(self, now: float) -> None:
        self.progress_at = now
        self._check_progress(now)

    def _check_progress(self, now: float) -> None:
        deadline = self.progress_at + self.options.work.progress_timeout
        if now < deadline:
            self.core.timers.set(self._check_progress, deadline)
        elif self._has_grace_ended and not self._is_overdue:
            # Work that returns in the second after its grace has not hung, so the report waits for the end of it.
            for claim in self.claims:
                self.core.claims.leave_to_expire(claim, now)
        elif any(tenure.ending_for_renewals(now) is None for tenure in self.tenures):
            self._give_up_leases(now)
            self._handle_hang(now)

    def _handle_revocation(self, _: None, __: None, now: float) -> None:
        # Unlike `_begin_grace`, this leaves the leases usable, and makes no work overdue.
        if not self.has_ended and self._interrupt_revoked not in self.core.timers:
            self.core.timers.set(self._interrupt_revoked, now + self.options.work.grace)
            self.core.effects.append(Changed(self))

    def _interrupt_revoked(self, now: float) -> None:
        self.is_interrupted_by_revocation = True
        self.core.effects.append(Changed(self))

    def _begin_grace(self, now: float) -> None:
        if self._is_stopping or not self._is_supervised or not self.delays_close:
            return
        self._is_stopping = True
        self._asked_to_stop_at = now
        if self.options.work.grace:
            self.core.timers.set(self._end_grace, now + self.options.work.grace)
        else:
            self.core.timers.set(self._handle_overdue_work, now + _STOP_TIMEOUT)

    def _end_grace(self, now: float) -> None:
        self._has_grace_ended = True
        for claim, tenure in zip(self.claims, self.tenures):
            self.core.claims.interrupt(claim, tenure, now)
        self.core.effects.append(Changed(self))
        self.core.timers.set(self._handle_overdue_work, now + _RETURN_TIMEOUT)

    def _handle_overdue_work(self, now: float) -> None:
        self._is_overdue = True
        if self.claims[0].is_left_to_expire:
            self._give_up_leases(now)
        elif self._is_exiting and self.loss is None:
            # The lease stays held until the process ends. A loss policy could replace the exit status of the program.
            self.core.effects.append(Notice(f"the work of {self.names[0]} has not returned, and ends with the process"))
            return
        else:
            self._keep_overdue_leases(now)
        self._handle_hang(now)

    def _keep_overdue_leases(self, now: float) -> None:
        """Reports a hang to the work and its caller. The renewals go on, so that no second holder works beside it."""
        for claim, tenure in zip(self.claims, self.tenures):
            if self.core.claims.mark_overdue(claim, tenure, now):
                self._overdue_names.append(tenure.name)
        if not self._overdue_names:
            return
        self.core.effects.append(Changed(self))
        self._warn_of_overdue_work(now)
        if self.loss is None:
            self.loss = LeaseLostError(self._overdue_names[0], "hung")
            # The default policy only warns, and the warning of overdue work replaces it.
            if self.on_loss is not None:
                self._plan_loss_policy(now)

    def _warn_of_overdue_work(self, now: float) -> None:
        if not self._overdue_names:
            return
        names = ", ".join(f'"{name}"' for name in self._overdue_names)
        noun, verb = ("lease", "is") if len(self._overdue_names) == 1 else ("leases", "are")
        has_timeout = self.options.work.progress_timeout < math.inf
        advice = " or its progress_timeout ends" if has_timeout else "; set progress_timeout to give up on such work"
        text = (
            f"the work under {noun} {names} is overdue: it has not returned {now - self._asked_to_stop_at:.0f} s "
            f"after it was asked to stop; the {noun} {verb} renewed until it returns{advice}"
        )
        self.core.effects.append(Notice(text))
        self.core.timers.set(self._warn_of_overdue_work, now + self._warning_interval)
        self._warning_interval = min(2 * self._warning_interval, _MAX_WARNING_INTERVAL)

    def _give_up_leases(self, now: float) -> None:
        for claim, tenure in zip(self.claims, self.tenures):
            if tenure.ending_for_renewals(now) is None:
                self.core.claims.lose(claim, "hung", now)

    def _handle_hang(self, now: float) -> None:
        """Called when the work is overdue, and when it has made no progress in time."""

    def _handle_loss(self, _: None, error: LeaseLostError, now: float) -> None:
        if error.name in self._overdue_names:
            self._overdue_names.remove(error.name)
        if self.loss is None:
            self.loss = error
            self._begin_grace(now)
            self._plan_loss_policy(now)

    def _plan_loss_policy(self, now: float) -> None:
        if not self.options.work.loss_delay:
            self._apply_loss_policy(now)
        elif not self.has_ended:
            self.core.timers.set(self._apply_loss_policy, now + self.options.work.loss_delay)

    def _apply_loss_policy(self, now: float) -> None:
        if self.loss is not None:
            self.core.effects.append(LossPolicyDue(self, self.loss))


class DetachedHold(Hold):
    """A lease without a block. `close` cannot know whether work runs under it, so it neither waits nor releases."""

    @property
    def delays_close(self) -> bool:
        return False

    def handle_close(self, error: LeaseholdError, releases_acquired: bool, now: float) -> None:
        is_first = self.interruption is None
        self.interrupt(error, now)
        if releases_acquired or not self.tenures:
            self.core.end(self, 0.0, None, now)
        elif is_first and self.tenures[0].ending(now) is None:
            self._leave_to_expire(self.claims[0], self.tenures[0], now)

    def _leave_to_expire(self, claim: Claim, tenure: Tenure, now: float) -> None:
        tenure.has_outlived_client = True
        self.core.claims.leave_to_expire(claim, now)
        text = (
            f'the client was closed while it held the lease "{tenure.name}" from acquire(); the lease is no longer '
            f"renewed, so finish its work within {tenure.held_until - now:.1f} s, and call release()"
        )
        self.core.effects.append(Notice(text))

    def handle_exit(self, now: float) -> None:
        # A held lease expires, because a daemon thread may use it until the process has ended.
        if self._ticket is not None:
            super().handle_exit(now)
