"""What the core does for a caller over a longer time."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from .claim import Claim
from .errors import LeaseholdError
from .messages import Changed

if TYPE_CHECKING:
    from .core import Core


class Activity:
    """The base of holds, registrations, partition groups and watches. `Core.start` begins one, `Core.end` ends it."""

    #: Set by `Core.start`.
    core: Core

    def __init__(self) -> None:
        #: Why the caller's work should stop, apart from a loss. Any thread can read it.
        self.interruption: LeaseholdError | None = None
        #: Whether `Core.end` or a failure of the client has ended it. Any thread can read it.
        self.has_ended = False
        #: The claims whose cleanup the end waits for.
        self.claims: list[Claim] = []
        #: The driver wakes these objects after a loss, and after the effect `Changed`. Any thread can add some.
        self.listeners: set[Any] = set()
        #: The driver's handler for a loss.
        self.on_lost: Any = None
        #: The driver's own object, which lives until the end.
        self.reference: Any = None
        #: Identify the calling task or thread, and the thread of a task.
        self.owner: Any = None
        self.thread: Any = None

    def start(self, ticket: Any, now: float) -> None:
        """Begins. The ticket is completed when the caller can go on, and at the latest by `end`."""
        raise NotImplementedError

    def end(self, now: float) -> None:
        """Ends all requests and timers. The core closes the claims afterwards."""
        raise NotImplementedError

    def interrupt(self, error: LeaseholdError, now: float) -> None:
        """Asks the caller's work to stop, and ends whatever that work does not need."""
        if self.interruption is None:
            # Each caller raises an object of its own, because a traceback belongs to it.
            self.interruption = LeaseholdError(error.code, error.message, error.details)
            self.core.effects.append(Changed(self))

    def handle_exit(self, now: float) -> None:
        """Prepares for the end of the process."""
        self.interrupt(LeaseholdError("stopped", "the process is ending"), now)
