"""The entry points of the core."""

from __future__ import annotations

import functools
import math
from typing import Any, Sequence

from . import cleanups
from .activity import Activity
from .claim import Caller, Claim
from .claims import ClaimsByOwner
from .errors import LeaseholdError, LeaseLostError
from .instances import Instances
from .messages import Attempt, Changed, Completed, Effect, Notice, Response
from .tables import Tables
from .timers import Timers


class Core(Tables):
    """The state of one client in one process.

    After any call of the core or its parts, the driver calls `handle_timers` and `take_effects`. It does so again at
    `next_timer`. Times are seconds on a clock that never stops.
    """

    def __init__(
        self, endpoints: Sequence[str], instances: Instances, claims_by_owner: ClaimsByOwner, are_urls: bool = False
    ) -> None:
        """`are_urls` says that the user wrote the endpoints as URLs."""
        super().__init__(endpoints, instances, claims_by_owner, are_urls)
        self._activities: dict[Activity, None] = {}
        #: The tickets that wait for cleanups, and until when.
        self._cleanup_waits: Timers[Any] = Timers()
        #: The activities whose end those tickets wait for.
        self._ending_activities: dict[Any, Activity] = {}
        #: The tickets that wait for all cleanups.
        self._flushes: list[Any] = []
        #: The tickets of `close`, and the work for which each waits.
        self._closes: dict[Any, list[Activity]] = {}
        #: The tickets of `close` that now wait for the cleanups.
        self._closing_flushes: set[Any] = set()
        self._is_closed = False

    @property
    def next_timer(self) -> float:
        """When `handle_timers` is due."""
        return min(self.requests.next_timer, self.claims.next_timer, self.timers.earliest, self._cleanup_waits.earliest)

    @property
    def is_idle(self) -> bool:
        """Whether the core needs nothing until its next command."""
        # A closed client can keep lost leases from `acquire`, whose `release` may never come.
        is_unused = self._is_closed or (not self._activities and self.claims.is_empty)
        return is_unused and self.next_timer == math.inf

    def take_effects(self) -> list[Effect]:
        """Returns what the driver must do, in order."""
        effects = self.effects[:]
        self.effects.clear()
        return effects

    def handle_outcome(self, attempt: Attempt, outcome: Response | LeaseholdError, now: float) -> None:
        """Handles the response to an attempt, a part of it, or its failure."""
        if attempt.receiver is not None:
            attempt.receiver(attempt, outcome, now)
        elif attempt in self.requests.survey.attempts:
            self.requests.survey.handle_outcome(attempt, outcome, now)
        elif attempt is self.requests.leader_search.attempt:
            self.requests.leader_search.handle_outcome(attempt, outcome, now)
        elif isinstance(outcome, Response):
            self.requests.handle_response(attempt, outcome, now)
        else:
            self.requests.handle_failure(attempt, outcome, now)

    def handle_timers(self, now: float) -> None:
        """Does what is due."""
        self._continue_activities(now)
        while True:
            self.claims.handle_timers(now)
            self._follow_replacement(now)
            for function in self.timers.take_due(now):
                function(now)
            self.requests.handle_timers(now)
            self.claims.cleanups.record_sending(now)
            self._continue_closes(now)
            self._expire_cleanup_waits(now)
            while self._flushes and not self.claims.cleanups.count:
                self._end_cleanup_wait(self._flushes.pop(), now)
            if not self._continue_activities(now):
                return

    def _continue_activities(self, now: float) -> bool:
        """Calls the tickets that are functions. They run only here, so they never find a table in mid-change."""
        own = [effect for effect in self.effects if isinstance(effect, Completed) and callable(effect.ticket)]
        if own:
            taken = set(map(id, own))
            self.effects[:] = [effect for effect in self.effects if id(effect) not in taken]
        for ticket, value, error in own:
            ticket(value, error, now)
        return bool(own)

    def _continue_closes(self, now: float) -> None:
        for ticket, activities in list(self._closes.items()):
            while activities and not activities[-1].delays_close:
                activities.pop()
            if not activities:
                del self._closes[ticket]
                self._closing_flushes.add(ticket)
                self.flush(ticket, now)

    def _expire_cleanup_waits(self, now: float) -> None:
        # Only `close` is extended. In an open client, the releases of other calls may never cease.
        extended_until = self.claims.cleanups.progress_at + cleanups.PATIENCE
        expired = []
        for ticket in self._cleanup_waits.take_due(now):
            if ticket in self._closing_flushes and now < extended_until:
                self._cleanup_waits.set(ticket, extended_until)
            else:
                expired.append(ticket)
        if expired:
            self._complete_cleanup_waits(expired, now)

    def _follow_replacement(self, now: float) -> None:
        cluster = self.requests.cluster
        if cluster.is_replaced(now) and not self.claims.holds_lease:
            old = cluster.id
            cluster.move()
            message = f"the cluster {cluster.id} has replaced {old}"
            self.effects.append(Notice(message))
            self.claims.leave_cluster(now)
            self.requests.fail_all(LeaseholdError("wrong_cluster", f"{message}; try again"), now)

    # Activities

    def start(self, activity: Activity, ticket: Any, now: float) -> None:
        """Begins an activity, or adopts one that another has begun. The ticket is completed when the caller goes on."""
        if activity.has_ended:
            self.effects.append(Completed(ticket, error=LeaseholdError("stopped", "the work is no longer needed")))
        elif activity in self._activities:
            activity.adopt(now)
            self.effects.append(Completed(ticket))
        else:
            activity.core, self._activities[activity] = self, None
            activity.start(ticket, now)

    def end(self, activity: Activity, seconds: float, ticket: Any, now: float) -> None:
        """Ends an activity. The ticket is completed when its claims are cleaned up, or after that many seconds."""
        is_running = activity in self._activities
        activity.has_ended, activity.reference = True, None
        if is_running:
            del self._activities[activity]
            activity.end(now)
        remaining = len(activity.claims) if is_running else 0

        def handle_closed(name: str, revealed_loss: str | None, _: None, now: float) -> None:
            nonlocal remaining
            if revealed_loss is not None and ticket in self._cleanup_waits:
                activity.handle_revealed_loss(LeaseLostError(name, revealed_loss), now)
            remaining -= 1
            if remaining == 0:
                activity.handle_cleanup_end(now)
                self._end_cleanup_wait(ticket, now)

        if activity.interruption is not None:
            # The stop may have arrived after the caller has chosen the time.
            seconds = min(seconds, cleanups.PATIENCE)
        if ticket is not None and remaining:
            self._ending_activities[ticket] = activity
        if ticket is not None:
            self._cleanup_waits.set(ticket, now + seconds if remaining else now)
        for claim in activity.claims[:remaining]:
            self.claims.close(claim, functools.partial(handle_closed, claim.options.name), now)

    def flush(self, ticket: Any, now: float) -> None:
        """Completes the ticket when all cleanups have ended or have had their time."""
        self._cleanup_waits.set(ticket, max(now, self.claims.cleanups.awaited_until))
        self._flushes = [*(waiting for waiting in self._flushes if waiting in self._cleanup_waits), ticket]

    def cut_cleanup_short(self, activity: Activity, ticket: Any, now: float) -> None:
        """Like `flush`, for a caller that was cancelled while it waited for the end of its activity."""
        self._ending_activities[ticket] = activity
        self.flush(ticket, now)

    def close(self, caller: Caller, ticket: Any, now: float, releases_acquired: bool = False) -> None:
        """Ends all calls and waits, and asks all work to stop. Held leases stay until their activities end.

        The ticket is completed as by `flush`, once all work but the caller's has returned or is overdue. It also waits
        for as long as the cleanups keep ending claims. Only `releases_acquired` ends leases that have no block.
        """
        self._is_closed = True
        self.requests.leader_search.close(now)
        error = LeaseholdError("stopped", "the client was closed")
        for activity in list(self._activities):
            activity.handle_close(error, releases_acquired, now)
        self.calls.fail_all(error, now)
        self._await_work(caller, ticket, now)

    def handle_exit(self, caller: Caller, ticket: Any, now: float) -> None:
        """Like `close`, for the end of the process. Other calls go on, and waiters end without a traceback."""
        for activity in list(self._activities):
            activity.handle_exit(now)
        self.calls.handle_exit(now)
        self._await_work(caller, ticket, now)

    def _await_work(self, caller: Caller, ticket: Any, now: float) -> None:
        for waiting, until in self._cleanup_waits:
            self._cleanup_waits.set(waiting, min(until, now + cleanups.PATIENCE))
        if any(activity.has_unconfirmed_success for activity in self._ending_activities.values()):
            # The process must not end before the success is recorded, or the warning is logged.
            self.claims.cleanups.awaited_until = now + cleanups.PATIENCE
        own = [
            one for one in self._activities if one.caller.needs & caller.blocks or one.caller.mark in caller.enclosing
        ]
        for activity in own:
            activity.has_called_close = True
        # Two pieces of work that both close the client must not wait for each other.
        self._closes[ticket] = [activity for activity in self._activities if not (own and activity.has_called_close)]

    def abandon(self, error: LeaseholdError, now: float) -> tuple[list[Claim], list[Changed]]:
        """Ends everything without a request, to discard the core. Returns the lost claims, and whom to wake."""
        for activity in self._activities:
            activity.interruption, activity.has_ended = LeaseholdError(error.code, error.message), True
        return self.claims.abandon(error.code, now), [Changed(activity) for activity in self._activities]

    def _end_cleanup_wait(self, ticket: Any, now: float) -> None:
        if ticket in self._cleanup_waits:
            self._cleanup_waits.discard(ticket)
            self._complete_cleanup_waits([ticket], now)

    def _complete_cleanup_waits(self, tickets: Sequence[Any], now: float) -> None:
        # All warnings come first, because any of the callers may end the process.
        for ticket in tickets:
            if activity := self._ending_activities.pop(ticket, None):
                activity.handle_cleanup_end(now)
        self._closing_flushes.difference_update(tickets)
        self.effects.extend(map(Completed, tickets))
