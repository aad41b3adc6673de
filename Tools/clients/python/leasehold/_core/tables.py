"""The parts of the core that activities use."""

from __future__ import annotations

from typing import Callable, Sequence

from .calls import CallTable
from .claims import ClaimsByOwner, ClaimTable
from .instances import Instances
from .messages import Effect
from .records import HolderOperations
from .requests import RequestTable
from .timers import Timers


class Tables:
    """The requests, claims and timers of one client."""

    def __init__(
        self, endpoints: Sequence[str], instances: Instances, claims_by_owner: ClaimsByOwner, are_urls: bool
    ) -> None:
        self.effects: list[Effect] = []
        self.requests = RequestTable(endpoints, instances, self.effects, are_urls)
        self.claims = ClaimTable(self.requests, claims_by_owner, self.effects)
        self.holder = HolderOperations(self.requests, self.claims.handle_end, self.effects)
        self.calls = CallTable(self.requests, self.claims.cleanups, self.effects)
        #: The functions that activities need called, with the time as their argument.
        self.timers: Timers[Callable[[float], None]] = Timers()
