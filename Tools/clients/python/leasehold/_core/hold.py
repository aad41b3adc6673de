"""Acquires the leases of one block, and supervises its work."""

from __future__ import annotations

import functools
import math
from typing import Any, Sequence

from . import calls
from .activity import Activity
from .claim import Claim, Options
from .core import Core
from .errors import HeldError, LeaseholdError, LeaseLostError
from .messages import Changed, Completed, Overdue
from .requests import Result
from .tenure import Tenure

#: For how many seconds a wait that has timed out tries to read the holder.
_HOLDER_READ_TIMEOUT = 1.0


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
        #: Whether the work has looked at `stopping`. Any thread can set it.
        self.watches_stopping = False
        #: The driver's task that has begun a transfer.
        self.transferring_task: Any = None
        #: How the work has ended, unless it was stopped or has lost a lease. The caller sets one before the end.
        self.has_returned = self.has_failed = False
        #: Whether a lease was lost because the work hangs.
        self.has_hung = False
        self._pause = pause
        self._loss: LeaseLostError | None = None
        self._is_grace_over = False
        #: One for each name, once all are held. Any thread can read it.
        self.tenures: list[Tenure] = []
        self._names = sorted(set(names), key=str.encode)
        self._ticket: Any = None
        self._wait_until = 0.0

    @property
    def delays_close(self) -> bool:
        return bool(self.tenures) and not self.has_ended and not self._is_grace_over

    @property
    def is_transferred(self) -> bool:
        """Whether the work has begun to transfer a lease. Any thread can read it."""
        return any(tenure.is_transferred for tenure in self.tenures)

    def start(self, ticket: Any, now: float) -> None:
        self._ticket = ticket
        if self._pause:
            self.core.timers.set(self._acquire_first, now + self._pause)
        else:
            self._acquire_first(now)

    def end(self, now: float) -> None:
        for timer in (self._acquire_first, self._check_progress, self._end_grace, self._apply_loss_policy):
            self.core.timers.discard(timer)
        if self._ticket is not None:
            self._fail(LeaseholdError("stopped", f"the wait for {self._names[0]} was given up"), now)

    def interrupt(self, error: LeaseholdError, now: float) -> None:
        super().interrupt(error, now)
        if self._ticket is not None:
            self._fail(self.interruption, now)
        self._begin_grace(now)

    def handle_exit(self, now: float) -> None:
        # Held leases stay, because the work of a daemon thread runs until the process has ended.
        if self._ticket is not None:
            # This ends a thread without a traceback.
            self._fail(SystemExit(), now)

    def transfer(self, claim: Claim, tenure: Tenure, successor: str, ticket: Any, now: float) -> None:
        """Signals the work, and then passes a lease to a waiting claim."""

        def handle_result(result: Result, now: float) -> None:
            self.core.effects.append(Completed(ticket, error=result.error))
            self.core.claims.end_transfer(claim, now)

        self.core.claims.begin_transfer(claim, tenure, now)
        self._begin_grace(now)
        self.core.effects.append(Changed(self))
        self.core.holder.transfer(claim, successor, handle_result, now)

    # Acquiring

    def _acquire_first(self, now: float) -> None:
        if self._ticket is not None:
            self._wait_until = now + self.options.wait
            self._acquire_next(self.options.wait, now)

    def _acquire_next(self, wait: float, now: float) -> None:
        options = self.options._replace(name=self._names[len(self.claims)], wait=wait)
        claim = Claim(options, self.caller, self)
        claim.early_loss_ticket = functools.partial(self._handle_result, claim)
        self.claims.append(claim)
        self.core.claims.acquire(claim, claim.early_loss_ticket, now)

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
        elif len(self.claims) < len(self._names):
            self._acquire_next(wait, now)
        else:
            for claim in self.claims:
                self.core.claims.begin_work(claim, self._handle_loss)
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
                self._fail(error, now)

        self.core.calls.start(calls.get(name), min(_HOLDER_READ_TIMEOUT, self.options.timeout), handle_pages, now)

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
        elif any(tenure.ending(now) is None for tenure in self.tenures):
            self._handle_hang(now)

    def _begin_grace(self, now: float) -> None:
        if self.delays_close and self._end_grace not in self.core.timers:
            self.core.timers.set(self._end_grace, now + self.options.work.grace)

    def _end_grace(self, now: float) -> None:
        self._is_grace_over = True
        self._handle_hang(now)

    def _handle_hang(self, now: float) -> None:
        for claim, tenure in zip(self.claims, self.tenures):
            if tenure.ending(now) is None:
                self.has_hung = True
                self.core.claims.lose(claim, "hung", now)

    def _handle_loss(self, _: None, error: LeaseLostError, now: float) -> None:
        if self._loss is None and not self.has_ended:
            self._loss = error
            self._begin_grace(now)
            self.core.timers.set(self._apply_loss_policy, now + self.options.work.loss_delay)

    def _apply_loss_policy(self, now: float) -> None:
        if self._loss is not None:
            self.core.effects.append(Overdue(self, self._loss))


class DetachedHold(Hold):
    """A lease without a block. It has no work to wait for, so `close` releases it."""

    def interrupt(self, error: LeaseholdError, now: float) -> None:
        super().interrupt(error, now)
        self.core.end(self, 0.0, None, now)
