"""What the core does for a caller over a longer time."""

from __future__ import annotations

from typing import Any

from .causes import FailureLog
from .claim import Caller, Claim
from .errors import LeaseholdError, LeaseLostError
from .messages import Changed
from .tables import Tables


class Activity:
    """The base of holds, registrations, partition groups and watches. `Core.start` begins one, `Core.end` ends it."""

    #: Set by `Core.start`.
    core: Tables

    def __init__(self) -> None:
        #: Why the caller's work should stop, apart from a loss. Any thread can read it.
        self.interruption: LeaseholdError | None = None
        #: Whether `Core.end` or a failure of the client has ended it. Any thread can read it.
        self.has_ended = False
        #: Whether its block has ended, but has left work behind. `Core.end` then follows that work. The caller sets it.
        self.outlives_block = False
        #: The claims whose cleanup the end waits for.
        self.claims: list[Claim] = []
        #: The driver wakes these objects after a loss, and after the effect `Changed`. Any thread can add some.
        self.listeners: set[Any] = set()
        #: The driver's function for the effect `LossPolicyDue`, and whether the driver has handled that effect.
        self.on_loss: Any = None
        self.has_applied_policy = False
        #: The driver's own object, which lives until the end.
        self.reference: Any = None
        self.caller = Caller()
        #: Whether its own work has called `close`.
        self.has_called_close = False
        self.log = FailureLog()

    @property
    def is_running(self) -> bool:
        """Whether it has neither ended nor been asked to stop."""
        return self.interruption is None and not self.has_ended

    @property
    def delays_close(self) -> bool:
        """Whether it has work that runs, and is not overdue."""
        return False

    @property
    def has_unconfirmed_success(self) -> bool:
        """Whether it is a job that has succeeded, and the cluster has not confirmed that. Any thread can read it."""
        return any(claim.has_succeeded and not claim.is_success_recorded for claim in self.claims)

    def start(self, ticket: Any, now: float) -> None:
        """Begins. The ticket is completed when the caller can go on, and at the latest by `end`."""
        raise NotImplementedError

    def adopt(self, now: float) -> None:
        """Passes an activity that another one has started to its `caller`."""

    def end(self, now: float) -> None:
        """Ends all requests and timers. The core closes the claims afterwards."""
        raise NotImplementedError

    def interrupt(self, error: LeaseholdError, now: float) -> None:
        """Asks the caller's work to stop, and ends whatever that work does not need."""
        if self.interruption is None:
            # Each caller raises an object of its own, because a traceback belongs to it.
            self.interruption = LeaseholdError(error.code, error.message, error.details, error.error_class)
            self.core.effects.append(Changed(self))

    def handle_revealed_loss(self, error: LeaseLostError, now: float) -> None:
        """Handles a loss that a release has revealed while the caller waits for it."""

    def handle_cleanup_end(self, now: float) -> None:
        """Called when the cleanup has ended, and when its caller stops waiting for it."""

    def handle_close(self, error: LeaseholdError, releases_acquired: bool, now: float) -> None:
        """Follows `Core.close`."""
        self.interrupt(error, now)

    def handle_exit(self, now: float) -> None:
        """Prepares for the end of the process."""
        self.interrupt(LeaseholdError("stopped", "the process is ending"), now)
