"""What the work gets: leases, partitions and registrations, for threads and for tasks."""

from __future__ import annotations

import asyncio
import math
import threading
from typing import Callable, NoReturn

from . import _system
from ._arguments import check_bytes, check_claim, check_value
from ._core.activity import Activity
from ._core.errors import LeaseLostError
from ._core.group import PartitionHold
from ._core.hold import Hold
from ._core.membership import Membership
from ._core.tenure import Ending, Tenure
from ._runtime import wake_listeners
from ._session import Command, Session

FORKED = Ending("forked", True)


class StateEvent(threading.Event):
    """An event that reads the clock and the process ID itself, and so depends on no other thread and on no lock."""

    def __init__(
        self, name: str, activity: Activity, condition: Callable[[], bool], tenures: list[Tenure] | None = None
    ) -> None:
        self._name, self._activity, self._condition, self._tenures = name, activity, condition, tenures or []
        self._is_set_by_program = False

    def __repr__(self) -> str:
        return f"<StateEvent {self._name!r} {'set' if self.is_set() else 'unset'}>"

    def __reduce__(self) -> NoReturn:
        raise TypeError("this event cannot be copied or sent to another process; pass lease.token instead")

    def is_set(self) -> bool:
        """Whether the condition holds, or the program has called `set`."""
        return self._is_set_by_program or self._condition()

    def set(self) -> None:
        """Wakes all callers of `wait`, for example from a signal handler. The lease stays held."""
        self._is_set_by_program = True
        wake_listeners(self._activity)

    def clear(self) -> None:
        """Undoes `set`. A loss cannot be undone."""
        self._is_set_by_program = False

    def wait(self, timeout: float | None = None) -> bool:
        """Sleeps until the event is set, at most `timeout` seconds. Returns whether it is set."""
        end = math.inf if timeout is None else _system.now() + timeout
        while True:
            sleeper = _system.Wakeup()
            try:
                self._activity.listeners.add(sleeper)
                now = _system.now()
                if self.is_set():
                    return True
                if now >= end:
                    return False
                sleeper.sleep(min([end, *(tenure.held_until for tenure in self._tenures)]) - now)
            finally:
                self._activity.listeners.discard(sleeper)


class AsyncStateEvent:
    """A signal for tasks, which any event loop can await."""

    __module__ = "leasehold"

    def __init__(self, session: Session, activity: Activity, condition: Callable[[], bool]) -> None:
        self._session, self._activity, self._condition = session, activity, condition

    def is_set(self) -> bool:
        """Whether the signal has fired. It stays set."""
        return self._condition()

    async def wait(self, timeout: float | None = None) -> bool:
        """Sleeps until the event is set, at most `timeout` seconds. Returns whether it is set."""
        clock = asyncio.get_running_loop().time
        end = None if timeout is None else clock() + timeout
        while True:
            await self._session.sleep_async(self._activity, self._condition, None if end is None else end - clock())
            if self.is_set() or (end is not None and clock() >= end):
                return self.is_set()


def _ending(session: Session, tenure: Tenure) -> Ending | None:
    return tenure.ending_for_work(_system.now()) if session.runtime.is_current else FORKED


def _should_stop(session: Session, activity: Activity) -> bool:
    return activity.interruption is not None or activity.has_ended or not session.runtime.is_current


class BaseLease:
    """What `Lease` and `AsyncLease` share. Any thread and any signal handler can use these members."""

    def __init__(self, session: Session, hold: Hold, index: int = 0) -> None:
        tenures, own = hold.tenures, hold.tenures[index]
        self._session, self._hold, self._claim, self._tenure = session, hold, hold.claims[index], own
        self._stopping = StateEvent(
            own.name,
            hold,
            lambda: _should_stop(session, hold) or any(one.postponed_loss or _ending(session, one) for one in tenures),
            tenures,
        )
        self._lost = StateEvent(own.name, hold, lambda: _ending(session, own) is not None, [own])

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r} token={self.token} {self.reason or 'held'}>"

    def __reduce__(self) -> NoReturn:
        raise TypeError("a lease cannot be copied or sent to another process; pass lease.token instead")

    @property
    def name(self) -> str:
        """The name of the lease."""
        return self._tenure.name

    @property
    def token(self) -> int:
        """The fencing token. Send it with every write, and let the resource refuse lower ones."""
        return self._tenure.token

    @property
    def claim_id(self) -> str:
        """The claim ID, such as `c173`. Identifies this claim among those that hold the lease or wait for it."""
        return self._tenure.claim_id

    @property
    def ttl(self) -> float:
        """How long the lease lives without renewal, in seconds."""
        return self._claim.options.ttl

    @property
    def occurrence(self) -> str | None:
        """The occurrence of a job, such as `2026-12-29`. None outside `run_job`."""
        job = self._claim.options.job
        return None if job is None else job.occurrence

    @property
    def reason(self) -> str | None:
        """Why the lease ended, such as `expired_locally`, `revoked` or `released`. None as long as it is held."""
        ending = _ending(self._session, self._tenure)
        return None if ending is None else ending.reason

    @property
    def is_held(self) -> bool:
        """Whether this process holds the lease now. Once false, it stays false."""
        return self.reason is None

    @property
    def valid_for(self) -> float:
        """For how many seconds no other client gets the lease. Can be positive after `leasehold revoke`."""
        return self._tenure.valid_for(_system.now()) if self._session.runtime.is_current else 0.0

    @property
    def record(self) -> bytes | None:
        """What an earlier holder has saved, or what this one has saved last. None if there is no record."""
        return self._tenure.record

    def check(self) -> None:
        """Raises `LeaseLostError` if the lease is lost. Otherwise it counts as progress. Costs no request."""
        self._ensure_held()
        self._record_progress()

    def _record_progress(self) -> None:
        self._hold.progress_at = _system.now()

    def _record_progress_if_held(self) -> None:
        # Work that retries a save after its interruption must not keep the lease beyond its `progress_timeout`.
        if _ending(self._session, self._tenure) is None:
            self._record_progress()

    def _ensure_held(self) -> None:
        if ending := _ending(self._session, self._tenure):
            raise ending.error(self.name)

    def _transfer(self, claim: str) -> Command:
        successor = check_claim(claim)
        self._ensure_held()
        return lambda _, ticket, now: self._hold.transfer(self._claim, self._tenure, successor, ticket, now)

    def _update(self, value: str | bytes) -> Command:
        data = check_value(value)
        self._ensure_held()
        return lambda core, ticket, now: core.holder.update(self._claim, self._tenure, data, ticket, now)

    def _save(self, content: str | bytes) -> Command:
        data = check_bytes(content, "the record")
        is_late = False
        try:
            self.check()
        except LeaseLostError:
            is_late = self._session.runtime.is_current and self._tenure.take_late_save(_system.now())
            if not is_late:
                raise
        return lambda core, ticket, now: core.holder.save(self._claim, self._tenure, data, ticket, now, is_late)

    def _reload(self) -> Command:
        self._ensure_held()
        return lambda core, ticket, now: core.holder.reload(self._claim, self._tenure, ticket, now)


class Lease(BaseLease):
    """A lease that a thread holds. Any thread and any signal handler can use it."""

    __module__ = "leasehold"

    @property
    def stopping(self) -> threading.Event:
        """Set when the work should finish: after the end or a revocation of a lease, a rebalance, or `close`.

        `stopping.wait(5)` is a sleep that ends early in these cases.
        """
        return self._stopping

    @property
    def lost(self) -> threading.Event:
        """Set only when the work can no longer use this lease: after a loss, the end of its grace, or its release."""
        return self._lost

    def update(self, value: str | bytes) -> None:
        """Changes the value that others can read, at most 4 KiB. Raises `LeaseLostError` if the lease is lost."""
        self._session.perform(self._update(value))

    def save(self, content: str | bytes) -> None:
        """Saves the record for the next holder, at most 16 KiB. The cluster refuses it if the lease is no longer held.

        In an outage, it retries while the lease is valid, for one TTL at most. Raises `LeaseLostError` if the lease is
        lost; the next holder may then find either record. If another holder of a shared lease has saved meanwhile, the
        error has the code `version_mismatch`: call `reload`, and save again.

        After the end of the grace, and in overdue work, one more save succeeds if the client still holds the lease.
        """
        try:
            self._session.perform(self._save(content))
        finally:
            self._record_progress_if_held()

    def reload(self) -> bytes | None:
        """Reads the record again and returns it. Needed only if other holders of a shared lease save, too."""
        content: bytes | None = self._session.perform(self._reload())
        return content

    def transfer(self, claim_id: str) -> None:
        """Passes the lease to a waiting claim. Stop using the resource first.

        If the lease is paused, the error has the code `paused`, and the lease stays held. Otherwise the lease becomes
        unusable before the request is sent, even if that fails.
        """
        self._session.perform(self._transfer(claim_id))


class AsyncLease(BaseLease):
    """A lease that a task holds. A loss cancels the task inside its block."""

    __module__ = "leasehold"

    @property
    def stopping(self) -> AsyncStateEvent:
        """Like `Lease.stopping`. Without a `grace`, the task is also cancelled."""
        return AsyncStateEvent(self._session, self._hold, self._stopping.is_set)

    @property
    def lost(self) -> AsyncStateEvent:
        """Like `Lease.lost`."""
        return AsyncStateEvent(self._session, self._hold, self._lost.is_set)

    async def update(self, value: str | bytes) -> None:
        """Like `Lease.update`. After a cancellation, it may still take effect."""
        await self._session.perform_async(self._update(value))

    async def save(self, content: str | bytes) -> None:
        """Like `Lease.save`. After a cancellation, it may still take effect, but never after a later save."""
        try:
            await self._session.perform_async(self._save(content))
        finally:
            self._record_progress_if_held()

    async def reload(self) -> bytes | None:
        """Like `Lease.reload`."""
        content: bytes | None = await self._session.perform_async(self._reload())
        return content

    async def transfer(self, claim_id: str) -> None:
        """Like `Lease.transfer`. A call from another task cancels the work. A cancellation does not end the request."""
        command = self._transfer(claim_id)
        self._hold.transferring_task = asyncio.current_task()
        await self._session.perform_async(command)


class Partition(Lease):
    """The lease of a partition that a thread owns."""

    __module__ = "leasehold"

    def __init__(self, session: Session, hold: PartitionHold) -> None:
        super().__init__(session, hold)
        self._number = hold.number

    @property
    def number(self) -> int:
        """From 0 to the count of the group minus 1."""
        return self._number


class AsyncPartition(AsyncLease):
    """The lease of a partition that a task owns."""

    __module__ = "leasehold"

    def __init__(self, session: Session, hold: PartitionHold) -> None:
        super().__init__(session, hold)
        self._number = hold.number

    @property
    def number(self) -> int:
        """From 0 to the count of the group minus 1."""
        return self._number


class BaseRegistration:
    """What `Registration` and `AsyncRegistration` share."""

    def __init__(self, session: Session, membership: Membership) -> None:
        self._session, self._membership = session, membership

    @property
    def name(self) -> str:
        """The name of the service."""
        return self._membership.options.name

    @property
    def is_registered(self) -> bool:
        """Whether others find this member now."""
        tenure = self._membership.tenure
        return tenure is not None and _ending(self._session, tenure) is None

    def _update(self, value: str | bytes) -> Command:
        data = check_value(value)
        return lambda _, ticket, now: self._membership.update(data, ticket, now)


class Registration(BaseRegistration):
    """A member of a service, for a thread."""

    __module__ = "leasehold"

    def __init__(self, session: Session, membership: Membership) -> None:
        super().__init__(session, membership)
        self._stopping = StateEvent(self.name, membership, lambda: _should_stop(session, membership))

    @property
    def stopping(self) -> threading.Event:
        """Set when the cluster refuses the first registration for good, and when the client is closed."""
        return self._stopping

    def update(self, value: str | bytes) -> None:
        """Changes the value, at most 4 KiB. In an outage, it returns within the timeout, and the client retries."""
        self._session.perform(self._update(value))


class AsyncRegistration(BaseRegistration):
    """A member of a service, for a task."""

    __module__ = "leasehold"

    async def update(self, value: str | bytes) -> None:
        """Like `Registration.update`."""
        await self._session.perform_async(self._update(value))
