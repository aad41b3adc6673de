"""Which cluster a client belongs to."""

from __future__ import annotations

import math
from typing import NamedTuple

from .addresses import Address, Origin
from .messages import Attempt, Response

#: For how many seconds the endpoints must report another cluster before the client moves there.
CHANGE_DELAY = 10.0
#: The age in seconds at which the log time is read again. The cluster refuses one that is older than its retention.
_LOG_TIME_LIFETIME = 30.0


class ClusterReport(NamedTuple):
    """What a response says about the cluster of an endpoint."""

    endpoint: int
    cluster: str
    log_time: int | None
    has_leader: bool
    #: The cluster from whose backup this one was restored.
    predecessor: str | None = None
    origin: Origin | None = None


def parse_report(attempt: Attempt, response: Response) -> ClusterReport:
    """Reads the answer to `GET cluster`."""
    body = response.json()
    has_leader = body.get("has_leader") is not False
    cluster, log_time = str(body["cluster"]), int(body["log_time"])
    return ClusterReport(attempt.endpoint, cluster, log_time, has_leader, body.get("predecessor"), attempt.origin)


class ClusterView:
    """The ID and the log time of the client's cluster, and another cluster that may have replaced it.

    A client stays with the first cluster that shows a leader. Another one counts as the replacement when it has been
    the only one with a leader for `CHANGE_DELAY`, and all endpoints were tried. Unless it was restored from the
    client's cluster, a majority of the endpoints must report it, each with most of its addresses. So one wrong address
    never attracts the client.
    """

    def __init__(self, endpoint_count: int) -> None:
        self.id: str | None = None
        #: The newest log time that a node of this cluster has reported.
        self.log_time = 0
        self._log_time_seen_at = -math.inf
        #: The highest token that this cluster has granted to the client.
        self.highest_token = 0
        #: The proof of a rollback. It is final for this cluster, whose tokens soon pass `highest_token` again.
        self.rollback: str | None = None
        self._endpoint_count = endpoint_count
        self._other: str | None = None
        self._other_since = self._other_seen_at = -math.inf
        self._is_other_restored = False
        #: For each endpoint that was tried since then: when it last reported the other cluster.
        self._reports: dict[int, float] = {}
        #: The addresses that have recently reported the other cluster, and when.
        self._reporters: dict[Address, float] = {}

    def has_fresh_log_time(self, now: float) -> bool:
        """Whether a new request can use `log_time`."""
        return now - self._log_time_seen_at < _LOG_TIME_LIFETIME

    def record_report(self, report: ClusterReport, now: float) -> bool:
        """Returns false if the report is of another cluster than the client's own."""
        if not report.has_leader:
            # Such a node neither attracts the client nor keeps it.
            return self.id in (None, report.cluster)
        self.id = self.id or report.cluster
        if report.cluster == self.id:
            self._other = None
            if report.log_time is not None:
                self.log_time, self._log_time_seen_at = max(self.log_time, report.log_time), now
            return True
        if report.cluster != self._other or now - self._other_seen_at >= CHANGE_DELAY:
            self._other, self._other_since, self._reports, self._is_other_restored = report.cluster, now, {}, False
            self._reporters = {}
        self._other_seen_at = now
        self._is_other_restored |= report.predecessor == self.id
        self._record_vote(report.endpoint, report.origin, now)
        return False

    def _record_vote(self, endpoint: int, origin: Origin | None, now: float) -> None:
        self._reporters = {address: at for address, at in self._reporters.items() if now - at < CHANGE_DELAY}
        if origin:
            self._reporters[origin.address] = now
        if self._is_other_restored or origin is None or origin.has_majority(self._reporters):
            self._reports[endpoint] = now

    def record_grant(self, token: int, floor: int) -> None:
        """Sets `rollback` unless the token is above `floor`, which is `highest_token` from before its acquire.

        Tokens that have arrived since prove nothing, because responses overtake each other.
        """
        if token <= floor and self.rollback is None:
            self.rollback = (
                f"the cluster was rolled back: it granted token {token} after token {floor}; this client accepts no "
                "lease from it until an operator restores it with leasehold backup restore"
            )
        self.highest_token = max(self.highest_token, token)

    def record_failure(self, endpoint: int) -> None:
        """Records that an attempt at an endpoint has failed."""
        self._reports.setdefault(endpoint, -math.inf)

    def is_replaced(self, now: float) -> bool:
        """Whether another cluster has replaced the client's own."""
        if self._other is None or self._other_seen_at - self._other_since < CHANGE_DELAY:
            return False
        votes = sum(now - at < CHANGE_DELAY for at in self._reports.values())
        needed = 1 if self._is_other_restored else self._endpoint_count // 2 + 1
        return len(self._reports) == self._endpoint_count and votes >= needed

    def move(self) -> None:
        """Adopts the replacement. The log time and the tokens of the old cluster do not apply there."""
        self.id, self._other = self._other, None
        self.highest_token, self.rollback = 0, None
        self.log_time, self._log_time_seen_at = 0, -math.inf
