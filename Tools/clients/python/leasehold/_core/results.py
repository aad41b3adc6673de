"""What reads and watches return."""

from __future__ import annotations

import math
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from .errors import LeaseholdError, Revocation, parse_revocation
from .messages import decode_bytes

Value = TypeVar("Value")


@dataclass(frozen=True)
class Holder:
    """A holder of a lease, or a member of a service. The fields after `remaining` are None in `members`."""

    #: The label that the holder has chosen, by default `host:pid`.
    label: str
    #: The fencing token.
    token: int
    #: Identifies the claim, as `Lease.claim_id` does.
    claim_id: str
    #: The holder's value. It is empty if there is none.
    value: bytes
    #: In how many seconds the claim ends unless it is renewed.
    remaining: float
    #: The identity that the cluster has verified. None without authentication.
    identity: str | None = None
    #: The occurrence, if the holder runs a job.
    occurrence: str | None = None
    #: When it got the lease, in seconds since 1970.
    granted_at: float | None = None
    #: For how many seconds it has held the lease.
    duration: float | None = None
    #: Set if an administrator has revoked the claim, which has not ended yet.
    revocation: Revocation | None = None


@dataclass(frozen=True)
class Pause:
    """While it lasts, no lease under its prefix is granted."""

    #: The beginning of the paused names.
    prefix: str
    #: Who has paused them.
    by: str
    #: Why, or None.
    note: str | None
    #: When the pause began, in seconds since 1970.
    paused_at: float
    #: In how many seconds it ends. None if only `leasehold resume` ends it.
    remaining: float | None


@dataclass(frozen=True)
class LeaseStatus:
    """Who holds a lease."""

    #: The name of the lease.
    name: str
    #: Empty if the lease is free.
    holders: tuple[Holder, ...]
    #: How many claims wait in the queue.
    waiter_count: int
    #: The version of its record, or None if there is none.
    record_version: int | None
    #: A watch with this as `after` reports every change that the read has not seen.
    position: str
    #: The pauses that apply to the lease.
    pauses: tuple[Pause, ...] = ()


@dataclass(frozen=True)
class Record:
    """What holders of a lease have saved."""

    #: The name of the lease.
    name: str
    #: At most 16 KiB.
    content: bytes
    #: Grows with each write.
    version: int


@dataclass(frozen=True)
class Change:
    """An event of a watch."""

    #: `queued`, `granted`, `updated`, or why a claim has ended, such as `released` or `expired`.
    #: `resync_required` means that events are missing: read the leases again. It has only a position.
    kind: str
    #: A watch with this as `after` continues with the next event, also in another process.
    position: str
    #: The name of the lease.
    name: str = ""
    #: The label of the holder or the waiter.
    holder: str = ""
    #: The fencing token, or None if the claim has never held the lease.
    token: int | None = None
    #: Identifies the claim.
    claim_id: str = ""
    #: The holder's value, after a grant or an update.
    value: bytes = b""


@dataclass(frozen=True)
class JobRun:
    """A successful run of a scheduled job. If the cluster remembers only its occurrence, all fields are empty or 0."""

    #: The label of its holder.
    holder: str
    #: Its fencing token.
    token: int
    #: When it began and ended, in seconds since 1970.
    granted_at: float
    ended_at: float


@dataclass(frozen=True)
class JobResult(Generic[Value]):
    """What `run_job` returns."""

    #: The occurrence of this call, such as `2026-12-29`.
    occurrence: str
    #: What the function has returned. None after a skip.
    value: Value | None = None
    #: The run that had already completed the occurrence. None if the function has run.
    skipped_by: JobRun | None = None

    @property
    def ran(self) -> bool:
        """Whether this call has run the function."""
        return self.skipped_by is None


def parse_job_run(answer: dict[str, Any]) -> JobRun:
    """Reads the keys of `already_done`."""
    times = (int(answer[key]) / 1000 for key in ("granted_at_ms", "ended_at_ms"))
    return JobRun(str(answer["holder"]), int(answer["token"]), *times)


def parse_holder(answer: dict[str, Any]) -> Holder:
    """Reads an element of `holders` or `members`."""
    revocation = answer.get("revocation")
    holder, fields = _allocate(Holder)
    fields["label"] = str(answer["holder"])
    fields["token"] = int(answer["token"])
    fields["claim_id"] = str(answer["claim"])
    fields["value"] = decode_bytes(answer, "value")
    fields["remaining"] = int(answer["remaining_ms"]) / 1000
    fields["identity"] = answer.get("identity")
    fields["occurrence"] = answer.get("occurrence")
    fields["granted_at"] = _seconds(answer.get("granted_at_ms"))
    fields["duration"] = _seconds(answer.get("duration_ms"))
    fields["revocation"] = parse_revocation(revocation) if revocation else None
    return holder


def _allocate(kind: type[Value]) -> tuple[Value, dict[str, Any]]:
    """Returns an instance of a frozen dataclass and its dictionary, in which the caller must set all fields.

    The initializer would make a call for each field, which slows long lists. Unlike a new dictionary, this one shares
    its keys with the other instances, so it is smaller and quicker to create.
    """
    result = object.__new__(kind)
    return result, result.__dict__


def _seconds(milliseconds: int | None) -> float | None:
    return None if milliseconds is None else int(milliseconds) / 1000


def _parse_pause(answer: dict[str, Any]) -> Pause:
    paused_at, remaining = int(answer["paused_at_ms"]) / 1000, _seconds(answer["remaining_ms"])
    return Pause(str(answer["prefix"]), str(answer["by"]), answer["note"], paused_at, remaining)


def paused_error(lease: LeaseStatus) -> LeaseholdError | None:
    """Returns the error that a node gives for the pause that ends last, or None if the lease is not paused."""
    if not lease.pauses:
        return None
    pause = max(lease.pauses, key=lambda pause: math.inf if pause.remaining is None else pause.remaining)
    end = "until it is resumed" if pause.remaining is None else f"for another {math.ceil(pause.remaining)} s"
    note = f": {pause.note}" if pause.note else ""
    message = f"{pause.prefix} is paused {end}, by {pause.by}{note}; try again when the pause has ended"
    details = {
        "prefix": pause.prefix,
        "by": pause.by,
        "note": pause.note,
        "paused_at_ms": round(pause.paused_at * 1000),
        "remaining_ms": None if pause.remaining is None else round(pause.remaining * 1000),
    }
    return LeaseholdError("paused", message, details)


def parse_lease(answer: dict[str, Any]) -> LeaseStatus:
    """Reads the status of a lease."""
    version = answer["record_version"]
    pauses = answer.get("pauses")
    lease, fields = _allocate(LeaseStatus)
    fields["name"] = str(answer["name"])
    fields["holders"] = tuple(map(parse_holder, answer["holders"]))
    fields["waiter_count"] = int(answer["waiter_count"])
    fields["record_version"] = None if version is None else int(version)
    fields["position"] = str(int(answer["index"]))
    fields["pauses"] = tuple(map(_parse_pause, pauses)) if pauses else ()
    return lease


def parse_listed_record(answer: dict[str, Any]) -> Record:
    """Reads an element of `records`."""
    return Record(str(answer["name"]), decode_bytes(answer, "content"), int(answer["version"]))


def parse_change(answer: dict[str, Any]) -> Change:
    """Reads an event."""
    name, holder, claim = (str(answer.get(key) or "") for key in ("name", "holder", "claim"))
    token = int(answer.get("token") or 0) or None
    return Change(
        str(answer["event"]), str(answer["position"]), name, holder, token, claim, decode_bytes(answer, "value")
    )
