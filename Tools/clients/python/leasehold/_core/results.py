"""What reads and watches return."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from .messages import decode_bytes

Value = TypeVar("Value")


@dataclass(frozen=True)
class Holder:
    """A holder of a lease, or a member of a service."""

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
    """A successful run of a scheduled job."""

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
    return Holder(
        str(answer["holder"]),
        int(answer["token"]),
        str(answer["claim"]),
        decode_bytes(answer, "value"),
        int(answer["remaining_ms"]) / 1000,
    )


def parse_lease(answer: dict[str, Any]) -> LeaseStatus:
    """Reads the status of a lease."""
    version = answer["record_version"]
    return LeaseStatus(
        str(answer["name"]),
        tuple(map(parse_holder, answer["holders"])),
        int(answer["waiter_count"]),
        None if version is None else int(version),
        str(int(answer["index"])),
    )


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
