"""Acquires the leases of one block."""

from __future__ import annotations

import functools
from typing import Any, Sequence

from .activity import Activity
from .claim import Claim, Options
from .errors import LeaseholdError, LeaseLostError
from .messages import Completed
from .tenure import Tenure


class Hold(Activity):
    """One or several leases with the same options. They are acquired in the byte order of their names.

    When the ticket is completed without an error, each of `claims` has a tenure, and the list no longer changes.
    """

    def __init__(self, names: Sequence[str], options: Options) -> None:
        super().__init__()
        self.options = options
        #: One for each name, once all are held. Any thread can read it.
        self.tenures: list[Tenure] = []
        self._names = sorted(set(names), key=str.encode)
        self._ticket: Any = None
        self._wait_until = 0.0

    def start(self, ticket: Any, now: float) -> None:
        self._ticket, self._wait_until = ticket, now + self.options.wait
        self._acquire_next(self.options.wait, now)

    def end(self, now: float) -> None:
        if self._ticket is not None:
            self._fail(LeaseholdError("stopped", f"the wait for {self._names[0]} was given up"), now)

    def interrupt(self, error: LeaseholdError, now: float) -> None:
        super().interrupt(error, now)
        if self._ticket is not None:
            self._fail(self.interruption, now)

    def handle_exit(self, now: float) -> None:
        # Held leases stay, because the work of a daemon thread runs until the process has ended.
        if self._ticket is not None:
            # This ends a thread without a traceback.
            self._fail(SystemExit(), now)

    def _acquire_next(self, wait: float, now: float) -> None:
        options = self.options._replace(name=self._names[len(self.claims)], wait=wait)
        claim = Claim(options, self.owner, self, self.thread)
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
        elif error is not None:
            self._fail(error, now)
        elif len(self.claims) < len(self._names):
            self._acquire_next(wait, now)
        else:
            for claim in self.claims:
                self.core.claims.begin_work(claim)
            ticket, self._ticket, self.tenures = self._ticket, None, tenures
            self.core.effects.append(Completed(ticket))

    def _fail(self, error: BaseException | None, now: float) -> None:
        ticket, self._ticket = self._ticket, None
        self._close_claims(now)
        self.core.effects.append(Completed(ticket, error=error))

    def _close_claims(self, now: float) -> None:
        for claim in self.claims:
            self.core.claims.close(claim, None, now)
