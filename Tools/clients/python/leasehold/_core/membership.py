"""Keeps a member of a service registered."""

from __future__ import annotations

import functools
from typing import Any

from .activity import Activity
from .claim import Claim, Options
from .errors import LeaseholdError, ends_wait
from .messages import Completed, Notice
from .tenure import Tenure
from .timers import backoff

#: The range of seconds for the pause after a failure.
_PAUSE = (0.1, 2.0)


class Membership(Activity):
    """Registers in the background, and again after each loss. Only a lasting first refusal interrupts the caller."""

    #: The least seconds between the end of an update and the next one.
    _update_pause = 0.0

    def __init__(self, options: Options) -> None:
        super().__init__()
        #: Has the latest value.
        self.options = options
        #: The present registration. Any thread can read it.
        self.tenure: Tenure | None = None
        self._was_registered = False
        self._failures = 0
        #: The value that the cluster has. None while that is uncertain.
        self._published: bytes | None = None
        self._is_publishing = False
        self._next_update_at = 0.0
        #: The callers whose value has not been sent yet.
        self._update_tickets: list[Any] = []

    def start(self, ticket: Any, now: float) -> None:
        self._register(now)
        self.core.effects.append(Completed(ticket))

    def end(self, now: float) -> None:
        self.tenure = None
        self.core.timers.discard(self._register)
        self.core.timers.discard(self._publish)
        for claim in self.claims:
            self.core.claims.close(claim, None, now)

    def interrupt(self, error: LeaseholdError, now: float) -> None:
        super().interrupt(error, now)
        self.end(now)

    def update(self, value: bytes, ticket: Any, now: float) -> None:
        """Changes the value. The ticket is completed when the cluster has it, or when the client has to retry."""
        if not self.is_running:
            raise LeaseholdError("stopped", f"the registration in {self.options.name} has ended")
        self.options = self.options._replace(value=value)
        self._update_tickets.append(ticket)
        self._publish(now)

    def _ends_work(self, error: LeaseholdError) -> bool:
        return not self._was_registered and ends_wait(error, was_accepted=False)

    def _handle_registration(self, tenure: Tenure, now: float) -> None:
        self._publish(now)

    def _register(self, now: float) -> None:
        claim = Claim(self.options)
        claim.early_loss_ticket = functools.partial(self._handle_result, claim)
        self.claims = [claim]
        self.core.claims.acquire(claim, claim.early_loss_ticket, now)

    def _handle_result(self, claim: Claim, tenure: Tenure, error: LeaseholdError | None, now: float) -> None:
        if not self.is_running or claim not in self.claims:
            return
        if error is None:
            self.tenure, self._published = tenure, claim.options.value
            self._was_registered, self._failures = True, 0
            self.log.record_success()
            return self._handle_registration(tenure, now)
        self.tenure = None
        self.core.claims.close(claim, None, now)
        if self._ends_work(error):
            self.core.effects.append(Notice(f"cannot register in {self.options.name}: {error}"))
            return self.interrupt(error, now)
        self.log.warn(self.core.effects, f"registering in {self.options.name} again", error, now)
        self.core.timers.set(self._register, max(now + self._next_pause(), claim.next_acquire_at))

    def _next_pause(self) -> float:
        self._failures += 1
        return backoff(self.core.requests.random, self._failures, *_PAUSE)

    def _publish(self, now: float) -> None:
        """Sends the latest value. Updates take turns, so that an older one cannot overtake."""
        if self._is_publishing:
            return
        if now < self._next_update_at and self.is_running:
            return self.core.timers.set(self._publish, self._next_update_at)
        tenure, value = self.tenure, self.options.value
        tickets, self._update_tickets = self._update_tickets, []

        def handle_result(_: None, error: LeaseholdError | None, now: float) -> None:
            self._is_publishing, self._next_update_at = False, now + self._update_pause
            self.core.effects.extend(map(Completed, tickets))
            if tenure is self.tenure:
                self._published = None if error else value
            if error is None or tenure is not self.tenure or self._update_tickets:
                return self._publish(now)
            self.log.warn(self.core.effects, f"updating the value in {self.options.name} again", error, now)
            self.core.timers.set(self._publish, now + self._next_pause())

        if tenure is None or tenure.ending(now) or value is None or value == self._published:
            self.core.effects.extend(map(Completed, tickets))
        else:
            self._is_publishing = True
            self.core.holder.update(self.claims[0], tenure, value, handle_result, now)
