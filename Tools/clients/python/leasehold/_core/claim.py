"""The state of one use of a lease, and the answers of the cluster about it."""

from __future__ import annotations

import collections
import enum
import math
from dataclasses import dataclass, field
from typing import Any, Callable, NamedTuple

from .causes import FailureLog
from .errors import LeaseholdError, error_from_json
from .messages import decode_bytes
from .requests import MAX_PATIENCE, MAX_SILENCE, Request
from .tenure import Tenure

#: The longest time in seconds for which a node holds the renewal of a waiter. A silent node is noticed only afterwards.
MAX_HOLD = 3.0
#: The longest TTL in seconds of a claim that waits. It limits what a dead waiter costs.
WAITING_TTL = 15.0


class WorkOptions(NamedTuple):
    """How the work under a lease is supervised. Times are in seconds."""

    #: Zero if a stop interrupts the work at once.
    grace: float = 0.0
    progress_timeout: float = math.inf
    #: The driver's function for a loss. With a `loss_delay`, only for work that has not returned by then.
    on_loss: Any = None
    loss_delay: float = math.inf
    #: Whether the process must have ended `loss_delay` after the end of the validity.
    exits_process: bool = False
    #: Whether an error or a hang ends `lead` or a partition worker.
    stops_on_error: bool = False


class JobOptions(NamedTuple):
    """One occurrence of a scheduled job."""

    occurrence: str
    #: In seconds. None if the caller has named the occurrence, and has given no next run.
    period: float | None = None
    max_attempts: int | None = None
    is_forced: bool = False
    #: When the next run is due, on the clock of the core.
    next_run_at: float | None = None
    #: In seconds. None if the call waits as long as for a job without a period.
    default_wait: float | None = None
    #: Why the next run is probably a mistake, as the end of a sentence about it.
    next_run_warning: str | None = None


class Caller(NamedTuple):
    """Identifies a thread or task, to detect that it would wait for itself."""

    #: Its work cannot go on while one of these waits.
    needs: frozenset[Any] = frozenset()
    #: These cannot go on while it waits.
    blocks: frozenset[Any] = frozenset()
    #: Identifies its block.
    mark: Any = None
    #: The marks of the blocks around its code. A thread of a pool may have entered others for other requests.
    enclosing: frozenset[Any] = frozenset()


class Options(NamedTuple):
    """What a caller asks for. Times are in seconds."""

    name: str
    holder: str
    ttl: float
    #: Infinite for no limit.
    wait: float
    timeout: float
    value: bytes | None = None
    capacity: int | str = 1
    lock_delay: float = 0.0
    #: Whether the cluster has accepted an earlier claim of the same call.
    was_accepted: bool = False
    work: WorkOptions = WorkOptions()
    job: JobOptions | None = None
    #: The ID of a worker, and the number of partitions in its group.
    worker: tuple[int, int] | None = None


class Phase(enum.Enum):
    """Where a claim stands."""

    NEW = enum.auto()
    #: An acquire is in flight, or the pause before the next one.
    ACQUIRING = enum.auto()
    #: The claim is in the queue, or its grant needs a renewal before it can be used.
    WAITING = enum.auto()
    #: The lease is held, and the caller gets it when its record has been read.
    READING = enum.auto()
    HELD = enum.auto()
    #: The lease is lost or being transferred. It is no longer renewed, and not yet released.
    LOST = enum.auto()
    CLOSED = enum.auto()


@dataclass(eq=False)
class Claim:
    """One use of a lease, from its acquire to its release. It gets a new claim ID whenever it queues again."""

    options: Options
    caller: Caller = Caller()
    #: What the report of a loss refers to.
    context: Any = None
    #: Until the work begins, a loss completes this ticket, and is not reported.
    early_loss_ticket: Any = None
    #: Afterwards, a loss completes this one.
    loss_ticket: Any = None
    #: Completed when a revocation postpones the loss. A claim without work has none, and gets no added time.
    revocation_ticket: Any = None

    phase: Phase = Phase.NEW
    #: The caller that waits for the grant.
    ticket: Any = None
    id: str | None = None
    cluster: str | None = None
    #: The highest token of the client before the acquire. The grant must have a higher one.
    token_floor: int = 0
    tenure: Tenure | None = None
    #: The acquire, the renewal of a waiter, or the read of the record that is in flight.
    request: Request | None = None
    #: The acquire of a job whose work has not begun. The caller clears it.
    unused_acquire: Request | None = None
    #: When the next acquire or renewal is due. Infinite while one is in flight.
    due_at: float = math.inf
    wait_until: float = math.inf
    give_up_at: float = math.inf
    #: Why the last request failed, unless the cluster has answered since.
    last_error: LeaseholdError | None = None
    failures: int = 0
    #: How often a node has answered an acquire with `overloaded` and `Retry-After`.
    overload_refusals: int = 0
    #: The end of the pause after such a refusal.
    next_acquire_at: float = -math.inf
    log: FailureLog = field(default_factory=FailureLog)
    #: Whether the cluster has ever accepted an acquire of this use.
    was_accepted: bool = False
    #: Whether the acquire has asked for `WAITING_TTL`, and no response has shown the grant yet.
    has_waiting_ttl: bool = False
    #: Whether a held lease gets no further renewal, although no loss has been reported yet.
    is_left_to_expire: bool = False
    #: Whether the cluster has refused a renewal that named this claim and others.
    renews_alone: bool = False
    #: Updates, saves and reads of the record. The first one is in flight.
    operations: collections.deque[Callable[[float], None]] = field(default_factory=collections.deque)
    operation_request: Request | None = None
    #: Whether the operation in flight is the one save that may follow the end of the grace.
    has_late_save: bool = False
    last_update: Request | None = None
    #: Whether a transfer is in flight, or the read before it. A release could overtake it.
    is_transferring: bool = False
    #: The callers that wait for the release or cancel in flight.
    close_tickets: list[Any] = field(default_factory=list)
    cleanup: Request | None = None
    #: The reason of a loss that only the release has revealed.
    revealed_loss: str | None = None
    #: Whether the work of a job has returned by itself. The caller sets it before it ends the tenure.
    is_job_complete: bool = False
    #: Why the work has failed, for the release. The caller sets it before it ends the tenure.
    failure_reason: str | None = None
    #: Whether the cluster has confirmed the release that records the success.
    is_success_recorded: bool = False
    #: Why that release has failed.
    success_error: LeaseholdError | None = None

    @property
    def has_succeeded(self) -> bool:
        """Whether the release records a success."""
        return self.is_job_complete and self.tenure is not None and self.tenure.is_released

    @property
    def owner_keys(self) -> list[tuple[Any, str]]:
        """The callers that must not wait for this claim, each with the name of the lease."""
        return [(owner, self.options.name) for owner in self.caller.needs]

    @property
    def renewal_ttl(self) -> float:
        """The TTL for the timing of renewals and retries."""
        return min(self.options.ttl, WAITING_TTL) if self.options.wait and not self.tenure else self.options.ttl

    @property
    def silence(self) -> float:
        """After how many seconds without a response the next node is tried."""
        return min(MAX_SILENCE, self.renewal_ttl / 10)

    @property
    def patience(self) -> float:
        """For how many seconds a renewal waits for a node. More attempts would add to the load of a slow cluster."""
        return min(MAX_PATIENCE, self.renewal_ttl / 5)

    @property
    def hold(self) -> float:
        """For how many seconds a node may hold the renewal of this waiter."""
        return min(MAX_HOLD, self.renewal_ttl / 3)

    @property
    def exit_margin(self) -> float:
        """How many seconds before the end of its validity the lease counts as lost, so that the process can end."""
        return min(0.2, self.options.ttl / 20) if self.options.work.exits_process else 0.0


class RecordState(NamedTuple):
    """The record of a lease. Both parts are None if there is none."""

    content: bytes | None = None
    version: str | None = None


class Status(NamedTuple):
    """The state of a claim, from an acquire or a renewal. It waits if it has neither a token nor an error."""

    claim_id: str | None = None
    token: int | None = None
    #: In seconds, from the start of the attempt.
    valid_for: float = 0.0
    #: None if the response does not include it.
    record: RecordState | None = None
    error: LeaseholdError | None = None


def parse_status(answer: dict[str, Any], name: str, claim_id: str | None = None) -> Status:
    """Reads the state of a claim. Raises `ValueError` if the answer is about another one."""
    if "error" in answer:
        return Status(error=error_from_json(answer))
    if answer["name"] != name or claim_id not in (None, answer["claim"]):
        raise ValueError("another claim")
    if "position" in answer:
        return Status(str(answer["claim"]))
    record = _parse_record(answer["record"]) if "record" in answer else None
    return Status(str(answer["claim"]), int(answer["token"]), int(answer["valid_ms_from_request"]) / 1000, record)


def validity_end(claim: Claim, status: Status, started_at: float) -> float:
    """Returns until when a grant or a renewal is valid. Whatever a node reports, that is at most one TTL."""
    return started_at + min(status.valid_for, claim.options.ttl) - claim.exit_margin


def _parse_record(record: dict[str, Any] | None) -> RecordState:
    if record is None:
        return RecordState()
    return RecordState(decode_bytes(record, "content"), str(record["version"]))


def end_reason(error: LeaseholdError) -> str | None:
    """Returns why a claim has ended, or None if the error says nothing about that."""
    return str(error.details.get("reason", error.code)) if error.error_class == "ended" else None


def grace_end(error: LeaseholdError, started_at: float) -> float | None:
    """Returns until when an ended claim still keeps others from the lease."""
    remaining = error.details.get("remaining_ms")
    return started_at + remaining / 1000 if isinstance(remaining, int) else None
