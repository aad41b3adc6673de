"""The check before the first acquire that the client has reached the cluster that its endpoints mean (rule 21)."""

from __future__ import annotations

import math
from typing import Callable, NamedTuple, Sequence

from .cluster import CHANGE_DELAY, ClusterReport, ClusterView, parse_report
from .errors import LeaseholdError
from .messages import PARSE_ERRORS, Abort, Attempt, Effect, Lookup, Response

_MAX_ADDRESSES = 32
#: For how many seconds a round waits for a silent address.
_MAX_SILENCE = 2.0
#: The pause in seconds after a round that has not passed.
_ROUND_INTERVAL = 1.0


class _Sighting(NamedTuple):
    """A cluster that has answered in a recent round."""

    names: list[str]
    seen_at: float
    #: Infinite if it had a leader.
    leaderless_since: float


class Survey:
    """Asks every address of every endpoint for its cluster, on connections of its own."""

    def __init__(
        self, endpoints: Sequence[str], cluster: ClusterView, effects: list[Effect], on_end: Callable[[float], None]
    ) -> None:
        self.has_passed = False
        #: Why the last round has not passed. The code is `wrong_cluster` if several clusters had a leader.
        self.obstacle: LeaseholdError | None = None
        #: When `finish` is due. Infinite unless a round runs.
        self.ends_at = math.inf
        self.next_round_at = -math.inf
        #: Each has its name for the message.
        self.attempts: dict[Attempt, str] = {}
        self._endpoints, self._effects, self._on_end = endpoints, effects, on_end
        self._cluster = cluster
        self._first: ClusterReport | None = None
        self._spare_addresses = 0
        self._answers: list[tuple[str, ClusterReport]] = []
        self._sightings: dict[str, _Sighting] = {}

    def start(self, first: ClusterReport, now: float) -> None:
        """Begins a round unless one runs. `first` shows a leader."""
        if self._first is not None:
            return
        if now < self.next_round_at:
            return self._on_end(now)
        self._first = first
        self.ends_at = now + _MAX_SILENCE
        self._answers = []
        self._spare_addresses = max(0, _MAX_ADDRESSES - len(self._endpoints))
        for index, name in enumerate(self._endpoints[:_MAX_ADDRESSES]):
            self._send(Lookup(index, "GET", "cluster", {}, None, now), name)

    def _send(self, attempt: Attempt, name: str) -> None:
        self.attempts[attempt] = name
        self._effects.append(attempt)

    def handle_outcome(self, attempt: Attempt, outcome: Response | LeaseholdError, now: float) -> None:
        """Handles the end of one of `attempts`."""
        assert self._first is not None
        name = self.attempts.pop(attempt)
        if isinstance(attempt, Lookup):
            self._ask_addresses(attempt, name, now)
        elif isinstance(outcome, Response) and (report := _read_answer(attempt, outcome)):
            self._answers.append((name, report))
        if not self.attempts or self._is_named_by_majority(self._first.cluster):
            self.ends_at = now

    def _ask_addresses(self, lookup: Lookup, name: str, now: float) -> None:
        addresses = lookup.addresses[: 1 + self._spare_addresses]
        self._spare_addresses -= len(addresses[1:])
        if len(self._endpoints) > 1 or len(addresses) > 1:
            for address in addresses:
                attempt = Attempt(lookup.endpoint, "GET", "cluster", {}, None, now, address=address)
                self._send(attempt, f"{name} ({address.target[0]})" if len(addresses) > 1 else name)

    def _is_named_by_majority(self, cluster: str) -> bool:
        """An endpoint has one vote, which needs most of its addresses that have not failed."""
        votes = 0
        for endpoint in range(len(self._endpoints)):
            named = [report.cluster for _, report in self._answers if report.endpoint == endpoint]
            silent = sum(attempt.endpoint == endpoint for attempt in self.attempts)
            votes += named.count(cluster) > (len(named) + silent) / 2
        return votes > len(self._endpoints) / 2

    def finish(self, now: float) -> None:
        """Ends the round. Afterwards, the survey has passed or has an obstacle."""
        first = self._first
        assert first is not None
        has_majority = self._is_named_by_majority(first.cluster)
        for attempt in self.attempts:
            attempt.is_aborted = True
            self._effects.append(Abort(attempt))
        self.attempts.clear()
        self._answers.append((self._endpoints[first.endpoint % len(self._endpoints)], first))
        self._record_sightings(now)
        self.obstacle = self._find_obstacle(first, has_majority)
        # During the round, another request may have tied the client to another cluster.
        if self.obstacle is None and not self._cluster.record_report(first, now):
            mixture = f"the endpoints belong to different clusters, {first.cluster} and {self._cluster.id}"
            self.obstacle = LeaseholdError("wrong_cluster", f"{mixture}; check the endpoints")
        self.has_passed = self.obstacle is None
        self._first = None
        self.ends_at = math.inf
        self.next_round_at = now + _ROUND_INTERVAL
        self._on_end(now)

    def _leading_clusters(self) -> set[str]:
        return {report.cluster for _, report in self._answers if report.has_leader}

    def _record_sightings(self, now: float) -> None:
        """Remembers the clusters, so that a restart of production does not send a waiting client to a stranger."""
        recent = {cluster: old for cluster, old in self._sightings.items() if now - old.seen_at < CHANGE_DELAY}
        for cluster in {report.cluster for _, report in self._answers}:
            names = sorted({name for name, report in self._answers if report.cluster == cluster})
            since = min(now, recent[cluster].leaderless_since) if cluster in recent else now
            recent[cluster] = _Sighting(names, now, math.inf if cluster in self._leading_clusters() else since)
        self._sightings = recent

    def _find_obstacle(self, first: ClusterReport, has_majority: bool) -> LeaseholdError | None:
        if len(self._leading_clusters()) > 1:
            return LeaseholdError("wrong_cluster", self._describe())
        if has_majority:
            return None
        for cluster, sighting in self._sightings.items():
            is_replaced = cluster == first.predecessor and sighting.seen_at - sighting.leaderless_since >= CHANGE_DELAY
            if cluster != first.cluster and not is_replaced:
                doubt = f"only cluster {first.cluster} has a leader, but it may be the wrong one"
                return LeaseholdError("unreachable", f"{doubt}, because {self._describe()}")
        return None

    def _describe(self) -> str:
        groups = [f"{cluster} at {', '.join(sighting.names)}" for cluster, sighting in sorted(self._sightings.items())]
        return (
            f"the endpoints belong to different clusters, which could grant the same lease: {'; '.join(groups)}; "
            "list the nodes of only one cluster, or stop the others"
        )


def _read_answer(attempt: Attempt, response: Response) -> ClusterReport | None:
    """Returns None for an empty node. An error that names a cluster counts as an answer without a leader."""
    cluster = response.fields.get("leasehold-cluster")
    if not cluster or response.fields.get("leasehold-api") != "1":
        return None
    try:
        return parse_report(attempt, response)
    except PARSE_ERRORS:
        return ClusterReport(attempt.endpoint, cluster, None, has_leader=False)
