"""The check before the first acquire that all endpoints belong to one cluster (rule 21)."""

from __future__ import annotations

import math
from typing import Callable, Sequence

from .cluster import ClusterReport, parse_report
from .errors import LeaseholdError
from .messages import PARSE_ERRORS, Abort, Attempt, Effect, Lookup, Response

_MAX_ADDRESSES = 32
#: For how many seconds a survey waits after its first answer, and without any.
_GRACE, _TIMEOUT = 0.1, 4.0
#: For how many seconds a conflict is reported without another survey.
_CONFLICT_LIFETIME = 1.0


class Survey:
    """Asks every address of every endpoint for its cluster, on connections of its own."""

    def __init__(
        self, endpoints: Sequence[str], effects: list[Effect], on_end: Callable[[ClusterReport, float], None]
    ) -> None:
        self.has_passed = False
        #: The message of the last survey, if that has found several clusters.
        self.conflict = ""
        #: When `finish` is due. Infinite unless a survey runs.
        self.ends_at = math.inf
        #: Each has its name for the message.
        self.attempts: dict[Attempt, str] = {}
        self._endpoints, self._effects, self._on_end = endpoints, effects, on_end
        self._first: ClusterReport | None = None
        self._spare_addresses = 0
        self._names_by_cluster: dict[str, list[str]] = {}
        self._repeat_at = -math.inf

    def start(self, first: ClusterReport, now: float) -> None:
        """Begins a survey unless one runs. `first` shows a leader, and is passed to `on_end`."""
        if self._first is not None:
            return
        self._first, self.ends_at = first, now
        if now >= self._repeat_at:
            self.ends_at, self._names_by_cluster = now + _TIMEOUT, {}
            self._spare_addresses = max(0, _MAX_ADDRESSES - len(self._endpoints))
            for index, name in enumerate(self._endpoints[:_MAX_ADDRESSES]):
                self._send(Lookup(index, "GET", "cluster", {}, None, now), name)

    def _send(self, attempt: Attempt, name: str) -> None:
        self.attempts[attempt] = name
        self._effects.append(attempt)

    def handle_outcome(self, attempt: Attempt, outcome: Response | LeaseholdError, now: float) -> None:
        """Handles the end of one of `attempts`. A failure says nothing about a cluster."""
        name = self.attempts.pop(attempt)
        if isinstance(attempt, Lookup):
            self._ask_addresses(attempt, name, now)
        elif isinstance(outcome, Response) and outcome.fields.get("leasehold-api") == "1":
            try:
                report = parse_report(attempt.endpoint, outcome)
                self.ends_at = min(self.ends_at, now + _GRACE)
                if report.has_leader:
                    self._names_by_cluster.setdefault(report.cluster, []).append(name)
            except PARSE_ERRORS:
                pass
        if not self.attempts:
            self.ends_at = now

    def _ask_addresses(self, lookup: Lookup, name: str, now: float) -> None:
        addresses = lookup.addresses[: 1 + self._spare_addresses]
        self._spare_addresses -= len(addresses[1:])
        if len(self._endpoints) > 1 or len(addresses) > 1:
            for address in addresses:
                attempt = Attempt(lookup.endpoint, "GET", "cluster", {}, None, now, address=address)
                self._send(attempt, f"{name} ({address[1][0]})" if len(addresses) > 1 else name)

    def finish(self, now: float) -> None:
        """Ends the survey. Afterwards, it has passed or has a conflict."""
        first, self._first, self.ends_at = self._first, None, math.inf
        assert first is not None
        for attempt in self.attempts:
            attempt.is_aborted = True
            self._effects.append(Abort(attempt))
        self.attempts.clear()
        if now >= self._repeat_at:
            self._repeat_at = now + _CONFLICT_LIFETIME
            self._names_by_cluster.setdefault(first.cluster, [self._endpoints[first.endpoint]])
            self.has_passed = len(self._names_by_cluster) == 1
            self.conflict = "" if self.has_passed else _describe(self._names_by_cluster)
        self._on_end(first, now)


def _describe(names_by_cluster: dict[str, list[str]]) -> str:
    groups = [f"{cluster} at {', '.join(sorted(names))}" for cluster, names in sorted(names_by_cluster.items())]
    return (
        f"the endpoints belong to different clusters, which could grant the same lease: {'; '.join(groups)}; "
        "list the nodes of only one cluster, or stop the others"
    )
