"""The errors of the client. All can be pickled, so that they pass from a process pool to its caller."""

from __future__ import annotations

from typing import Any, Literal, NamedTuple, get_args

ErrorClass = Literal["final", "access", "busy", "unavailable", "unknown", "ended"]

#: The classes of the errors that the client makes itself, except for `final`. The error of a node names its class.
_OWN_CLASSES: dict[str, ErrorClass] = {
    "certificate_invalid": "access",
    "tls_not_enabled": "access",
    "tls_required": "access",
    "unauthenticated": "access",
    "untrusted_node": "access",
    "client_limit_reached": "busy",
    "cluster_rolled_back": "busy",
    "held": "busy",
    "paused": "busy",
    "request_expired": "busy",
    "no_quorum": "unavailable",
    "unreachable": "unavailable",
    "wrong_cluster": "unavailable",
    "internal": "unknown",
    "outcome_unknown": "unknown",
    "claim_unknown": "ended",
    "lost": "ended",
}

_LOSS_REASONS = {
    "expired_locally": "no renewal was confirmed before the TTL had passed",
    "process_paused": "the process was paused, or a call kept the GIL, so it was not renewed in time",
    "hung": "its work hung: it made no progress in time, or did not return in time after a stop",
    "released": "it was released",
    "cancelled": "its acquire was cancelled",
    "expired": "the cluster received no renewal before the TTL had passed",
    "revoked": "an administrator has revoked it",
    "transferred": "its holder gave it up by starting a transfer, whatever the result",
    "restored": "the cluster was restored from a backup",
    "claim_unknown": "the cluster does not know the claim",
    "unauthorized": "this client may no longer hold it",
    "stopped": "its client was closed, so it was no longer renewed",
    "forked": "it belongs to the parent process, and a forked process cannot use it",
    "dropped": "the result of client.lease() was discarded before its block ended",
    "internal": "the client has failed; see its log",
}
_CAUSES = {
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
        return f"{_CAUSES[self.cause]} (last attempt at {self.node}: {self.error})"


class Revocation(NamedTuple):
    """Who has revoked a lease, and why."""

    #: The verified identity of the administrator, or else the name that they have given.
    by: str
    #: None if they have given no reason.
    note: str | None = None

    def __str__(self) -> str:
        return f"by {self.by}: {self.note}" if self.note else f"by {self.by}"


def parse_revocation(answer: dict[str, Any]) -> Revocation | None:
    """Reads the keys `by` and `note`. Returns None if the cluster has named no author."""
    by, note = answer.get("by"), answer.get("note")
    return Revocation(str(by), str(note) if note else None) if by else None


class LeaseholdError(Exception):
    """A request failed. It changed nothing, unless its class is `unknown` or the lease was lost meanwhile."""

    __module__ = "leasehold"

    def __init__(
        self, code: str, message: str, details: dict[str, Any] | None = None, error_class: ErrorClass | None = None
    ) -> None:
        super().__init__(message)
        #: The stable code, such as `unreachable` or `denied`.
        self.code = code
        #: Whether a retry can help. Decide by this, because a later version of the cluster can have new codes.
        self.error_class: ErrorClass = error_class or _OWN_CLASSES.get(code, "final")
        #: What happened and what to do, for people.
        self.message = message
        #: Further keys of the response, such as `remaining_ms`, or `by` and `note` with the code `paused`.
        self.details = details or {}

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.code, self.message, self.details), self.__dict__


class HeldError(LeaseholdError):
    """Another client holds the lease. `details` has its `holder`, or None if that is unknown."""

    __module__ = "leasehold"


class LeaseLostError(LeaseholdError):
    """The lease was lost while it was in use."""

    __module__ = "leasehold"

    def __init__(
        self, name: str, reason: str, last_attempt: FailedAttempt | None = None, revocation: Revocation | None = None
    ) -> None:
        explanation = f"it was revoked {revocation}" if revocation else _LOSS_REASONS.get(reason, reason)
        detail = f": {last_attempt}" if last_attempt else ""
        super().__init__("lost", f"the lease {name} was lost: {explanation}{detail}")
        #: The lease.
        self.name = name
        #: Why it was lost, such as `expired_locally`, `process_paused` or `revoked`.
        self.reason = reason
        #: Why the renewals have failed, if the reason is `expired_locally`.
        self.last_attempt = last_attempt
        #: Who has revoked the lease and why, if the reason is `revoked` and the cluster has said so.
        self.revocation = revocation

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self.name, self.reason, self.last_attempt, self.revocation), self.__dict__


def error_from_json(answer: dict[str, Any], status: int = 200) -> LeaseholdError:
    """Converts the error object of a node."""
    code, error_class = str(answer["error"]), answer.get("class")
    if error_class not in get_args(ErrorClass):
        error_class = "unknown" if status >= 500 else "final"
    details = {key: value for key, value in answer.items() if key not in ("error", "class", "message")}
    return (HeldError if code == "held" else LeaseholdError)(code, str(answer["message"]), details, error_class)


def ends_wait(error: LeaseholdError, was_accepted: bool) -> bool:
    """Whether waiting cannot help. An identity that the cluster has accepted before may be repaired."""
    return error.error_class == "final" or (error.error_class == "access" and not was_accepted)


def silence_error(endpoint: str) -> LeaseholdError:
    """The failure of an attempt that was neither refused nor answered."""
    message = f"no answer from {endpoint} in time; run leasehold status, and check that no firewall drops the packets"
    return LeaseholdError("unreachable", message, {"cause": "silence"})


def pause_error(endpoint: str) -> LeaseholdError:
    """The failure of a request whose time has passed while the client could not run."""
    cause = "this process was paused, or a call kept the GIL"
    message = f"no answer from {endpoint} was read in time: {cause}; allow a longer wait or timeout"
    return LeaseholdError("unreachable", message, {"cause": "silence"})


def tls_advice(is_url: bool) -> str:
    """Says how to turn TLS on, in terms of what the user wrote."""
    return ("use https://, and " if is_url else "") + "set LEASEHOLD_TLS or `tls` to the directory with ca.crt"


def http_port_error(url: str) -> LeaseholdError:
    """The failure of an entry `HOST:PORT` whose port serves HTTP."""
    message = f"{url.partition('://')[2]} is an HTTP port; give the client port, 7401 by default, or write {url}"
    return LeaseholdError("unreachable", message, {"cause": "wrong_port"})


def wrong_port_error(endpoint: str) -> LeaseholdError:
    """The failure of an attempt at the client port or the peer port of a node."""
    advice = "give the node as HOST[:PORT[:HTTP_PORT]], or use its HTTP port, 7601 by default, in a URL"
    return LeaseholdError("unreachable", f"{endpoint} is the wrong port for HTTP; {advice}", {"cause": "wrong_port"})
