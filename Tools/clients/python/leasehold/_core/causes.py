"""Chooses the failure that explains most, and limits how often it is logged."""

from __future__ import annotations

import math
from typing import Collection, NamedTuple

from .errors import FailedAttempt, LeaseholdError
from .messages import Effect, Notice

#: The causes of `unreachable`, and other codes. A later group explains more (rule 24).
_ORDER = (
    ("unreachable",),
    ("silence",),
    ("unresolved",),
    ("refused", "not_listening"),
    ("proxy",),
    ("wrong_port",),
    ("not_ready",),
    ("no_leader",),
    ("wrong_cluster",),
    ("other_version",),
    ("tls_required", "tls_not_enabled", "untrusted_node"),
    ("unauthenticated", "certificate_invalid"),
    ("no_quorum",),
)
_RANKS = {cause: number for number, causes in enumerate(_ORDER) for cause in causes}
#: The least seconds between two warnings about different codes, and about the same code.
_CHANGE_INTERVAL, _REPEAT_INTERVAL = 10.0, 60.0


def cause_of(error: LeaseholdError) -> str:
    """Returns the cause that the client has found, or else the code."""
    return str(error.details.get("cause", error.code))


def rank(error: LeaseholdError) -> int:
    """Returns how much an error explains. All other errors of a node rank with a missing leader."""
    return _RANKS.get(cause_of(error), _RANKS["no_leader"])


def explain(errors: Collection[LeaseholdError], endpoint_count: int, has_node_answered: bool) -> LeaseholdError:
    """Returns the error of a request, given the newest failure of each endpoint that was tried."""
    error = max(errors, key=rank)
    is_unanimous = sum(rank(other) == rank(error) for other in errors) == endpoint_count
    # Endpoints that have once led to a node only have an outage.
    if is_unanimous and not has_node_answered:
        if cause_of(error) == "wrong_port":
            return LeaseholdError("usage", error.message)
        if cause_of(error) == "not_listening":
            advice = "start a cluster with leasehold dev, or name your nodes in LEASEHOLD_ENDPOINTS"
            return LeaseholdError(error.code, f"{error.message}; {advice}", error.details)
    # All nodes judge an identity alike.
    if error.code == "unauthenticated":
        return error
    if error.error_class in ("final", "access") and not (is_unanimous and not any(map(is_transient, errors))):
        # These classes end a wait, but another endpoint may recover.
        return LeaseholdError("unreachable", error.message, {"cause": cause_of(error)})
    return error


def is_transient(error: LeaseholdError) -> bool:
    """Whether the same endpoint may succeed a moment later."""
    return error.error_class in ("unavailable", "unknown") and error.code != "wrong_cluster"


class Failure(NamedTuple):
    """The error of an attempt, and the URL of its endpoint."""

    node: str
    error: LeaseholdError


def explain_loss(failures: Collection[Failure]) -> FailedAttempt | None:
    """Returns why renewals have failed, given the newest failure of each endpoint."""
    if not failures:
        return None
    node, error = max(failures, key=lambda failure: rank(failure.error))
    cause = "unreachable" if error.code == "unreachable" else "unconfirmed"
    if cause_of(error) in ("no_leader", "not_ready", "no_quorum"):
        cause = "no_leader"
    return FailedAttempt(cause, node, error.message)


class FailureLog:
    """Limits the warnings about one task that is retried."""

    def __init__(self) -> None:
        self._code: str | None = None
        self._warned_at = -math.inf

    def warn(self, effects: list[Effect], context: str, error: LeaseholdError, now: float) -> None:
        """Logs a failure, unless the previous warning is too recent."""
        if now - self._warned_at >= (_REPEAT_INTERVAL if error.code == self._code else _CHANGE_INTERVAL):
            self._code, self._warned_at = error.code, now
            effects.append(Notice(f"{context}: {error}"))

    def record_success(self) -> None:
        """Lets the next failure count as a change."""
        self._code = None
