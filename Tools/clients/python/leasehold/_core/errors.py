"""The errors of the client. All can be pickled, so that they pass from a process pool to its caller."""

from __future__ import annotations

from typing import Any, NamedTuple

#: Errors in the content of a request. No retry changes them.
INVALID_CODES = frozenset(
    {
        "usage",
        "malformed",
        "name_invalid",
        "name_reserved",
        "holder_invalid",
        "value_too_long",
        "ttl_out_of_range",
        "capacity_mismatch",
        "partition_count_mismatch",
    }
)
#: Errors in the identity or the settings of the client. An administrator can repair them while the client runs.
SETTING_CODES = frozenset(
    {
        "denied",
        "unauthenticated",
        "certificate_invalid",
        "untrusted_node",
        "tls_required",
        "tls_not_spoken",
        "host_unknown",
        "not_supported",
    }
)

_LOSS_REASONS = {
    "expired_locally": "no renewal was confirmed before the TTL had passed",
    "process_paused": "the process was paused, or a call kept the GIL, so it was not renewed in time",
    "released": "it was released",
    "cancelled": "its acquire was cancelled",
    "expired": "the cluster received no renewal before the TTL had passed",
    "revoked": "an administrator has revoked it",
    "broken": "an administrator has ended it",
    "transferred": "it was transferred to another client",
    "restored": "the cluster was restored from a backup",
    "claim_unknown": "the cluster does not know the claim",
    "unauthorized": "this client may no longer hold it",
    "forked": "it belongs to the parent process, and a forked process cannot use it",
    "dropped": "the result of client.lease() was discarded before its block ended",
    "internal": "the client has failed; see its log",
}
#: A later cause explains more: if two of three nodes are down, the answer of the third one is the cause.
CAUSES = {
    "unreachable": "no node answered",
    "unconfirmed": "the cluster was reachable, but confirmed nothing",
    "no_leader": "the cluster had no leader",
}


class FailedAttempt(NamedTuple):
    """Explains why a lease was not renewed."""

    #: `unreachable`, `no_leader`, or `unconfirmed` if a node has answered with another error.
    cause: str
    #: The URL of the endpoint.
    node: str
    #: What went wrong there, for people.
    error: str

    def __str__(self) -> str:
        return f"{CAUSES[self.cause]} (last attempt at {self.node}: {self.error})"


class LeaseholdError(Exception):
    """A request failed. It changed nothing, unless the code is `outcome_unknown` or `internal`."""

    __module__ = "leasehold"

    def __init__(self, code: str, message: str, details: dict[str, Any] | None = None) -> None:
        super().__init__(message)
        #: The stable code, such as `unreachable` or `denied`.
        self.code = code
        #: What happened and what to do, for people.
        self.message = message
        #: Further keys of the response, such as `remaining_ms`.
        self.details = details or {}

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.code, self.message, self.details), self.__dict__


class HeldError(LeaseholdError):
    """Another client holds the lease. `details` has its `holder`, which is None after a wait."""

    __module__ = "leasehold"


class LeaseLostError(LeaseholdError):
    """The lease was lost while it was in use."""

    __module__ = "leasehold"

    def __init__(self, name: str, reason: str, last_attempt: FailedAttempt | None = None) -> None:
        detail = f": {last_attempt}" if last_attempt else ""
        super().__init__("lost", f"the lease {name} was lost: {_LOSS_REASONS.get(reason, reason)}{detail}")
        #: The lease.
        self.name = name
        #: Why it was lost, such as `expired_locally`, `process_paused`, `revoked` or `broken`.
        self.reason = reason
        #: Why the renewals have failed, if the reason is `expired_locally`.
        self.last_attempt = last_attempt

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.name, self.reason, self.last_attempt), self.__dict__


def error_from_json(answer: dict[str, Any]) -> LeaseholdError:
    """Converts the error object of a node."""
    code = str(answer["error"])
    details = {key: value for key, value in answer.items() if key not in ("error", "message")}
    return (HeldError if code == "held" else LeaseholdError)(code, str(answer["message"]), details)
