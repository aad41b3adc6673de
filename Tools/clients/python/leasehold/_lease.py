"""What the work gets: leases, partitions and registrations, for threads and for tasks."""

from __future__ import annotations

import math
import threading
from typing import Callable, NoReturn

from . import _system
from ._arguments import check_bytes, check_value
from ._core.activity import Activity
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
                sleeper.sleep(min([end, *(tenure.valid_until for tenure in self._tenures)]) - now)
            finally:
                self._activity.listeners.discard(sleeper)


def _ending(session: Session, tenure: Tenure) -> Ending | None:
    return tenure.ending(_system.now()) if session.runtime.is_current else FORKED


def _should_stop(session: Session, activity: Activity) -> bool:
    return activity.interruption is not None or activity.has_ended or not session.runtime.is_current


class BaseLease:
    """What `Lease` and `AsyncLease` share. Any thread and any signal handler can use these members."""

    def __init__(self, session: Session, hold: Hold, index: int = 0) -> None:
        claim, tenure = hold.claims[index], hold.tenures[index]
        #: The name of the lease.
        self.name = tenure.name
        #: The fencing token. Send it with every write, and let the resource refuse lower ones.
        self.token = tenure.token
        #: Identifies this claim among those that hold the lease or wait for it.
        self.claim = tenure.claim_id
        #: How long the lease lives without renewal, in seconds.
        self.ttl = claim.options.ttl
        self._session, self._hold, self._claim, self._tenure = session, hold, claim, tenure

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.name!r} token={self.token} {self.reason or 'held'}>"

    def __reduce__(self) -> NoReturn:
        raise TypeError("a lease cannot be copied or sent to another process; pass lease.token instead")

    @property
    def reason(self) -> str | None:
        """Why the lease ended, such as `expired_locally`, `revoked` or `released`. None as long as it is held."""
        ending = _ending(self._session, self._tenure)
        return None if ending is None else ending.reason

    @property
    def is_valid(self) -> bool:
        """Whether this process holds the lease now. Once false, it stays false."""
        return self.reason is None

    @property
    def time_left(self) -> float:
        """For how many seconds no other client gets the lease. Can be positive after `leasehold break`."""
        return self._tenure.time_left(_system.now()) if self._session.runtime.is_current else 0.0

    @property
    def record(self) -> bytes | None:
        """What an earlier holder has saved, or what this one has saved last. None if there is no record."""
        return self._tenure.record

    def check(self) -> None:
        """Raises `LeaseLostError` if the lease is lost. Costs no request."""
        if ending := _ending(self._session, self._tenure):
            raise ending.error(self.name)

    def _record_success(self) -> None:
        # Work that was asked to end may have returned halfway.
        self._claim.has_succeeded = self.is_valid and self._hold.interruption is None

    def _update(self, value: str | bytes) -> Command:
        data = check_value(value)
        self.check()
        return lambda core, ticket, now: core.holder.update(self._claim, self._tenure, data, ticket, now)

    def _save(self, content: str | bytes) -> Command:
        data = check_bytes(content, "the record")
        self.check()
        return lambda core, ticket, now: core.holder.save(self._claim, self._tenure, data, ticket, now)

    def _reload(self) -> Command:
        if not self._session.runtime.is_current:
            self.check()
        return lambda core, ticket, now: core.holder.reload(self._claim, self._tenure, ticket, now)


class Lease(BaseLease):
    """A lease that a thread holds. Any thread and any signal handler can use it."""

    __module__ = "leasehold"

    def __init__(self, session: Session, hold: Hold, index: int = 0) -> None:
        super().__init__(session, hold, index)
        tenures, own = hold.tenures, self._tenure
        #: Set when the work should end: a lease of its block is lost, its partition moves, or the client is closed.
        #: `stopping.wait(5)` is a sleep that ends early in these cases.
        self.stopping: threading.Event = StateEvent(
            self.name,
            hold,
            lambda: _should_stop(session, hold) or any(_ending(session, one) for one in tenures),
            tenures,
        )
        #: Set only when this lease is no longer held.
        self.lost: threading.Event = StateEvent(self.name, hold, lambda: _ending(session, own) is not None, [own])

    def update(self, value: str | bytes) -> None:
        """Changes the value that others can read, at most 4 KiB. Raises `LeaseLostError` if the lease is lost."""
        self._session.perform(self._update(value))

    def save(self, content: str | bytes) -> None:
        """Saves the record for the next holder, at most 16 KiB. The cluster refuses it if the lease is no longer held.

        Raises `LeaseLostError` if the lease is lost. If another holder of a shared lease has saved meanwhile, the error
        has the code `version_mismatch`: call `reload`, and save again.
        """
        self._session.perform(self._save(content))

    def reload(self) -> bytes | None:
        """Reads the record again and returns it. Needed only if other holders of a shared lease save, too."""
        content: bytes | None = self._session.perform(self._reload())
        return content


class AsyncLease(BaseLease):
    """A lease that a task holds. The task is cancelled when its work should end."""

    __module__ = "leasehold"

    async def update(self, value: str | bytes) -> None:
        """Like `Lease.update`. After a cancellation, it may still take effect."""
        await self._session.perform_async(self._update(value))

    async def save(self, content: str | bytes) -> None:
        """Like `Lease.save`. After a cancellation, it may still take effect, but never after a later save."""
        await self._session.perform_async(self._save(content))

    async def reload(self) -> bytes | None:
        """Like `Lease.reload`."""
        content: bytes | None = await self._session.perform_async(self._reload())
        return content


class Partition(Lease):
    """The lease of a partition that a thread owns."""

    __module__ = "leasehold"

    def __init__(self, session: Session, hold: PartitionHold) -> None:
        super().__init__(session, hold)
        #: From 0 to the count of the group minus 1.
        self.number = hold.number


class AsyncPartition(AsyncLease):
    """The lease of a partition that a task owns."""

    __module__ = "leasehold"

    def __init__(self, session: Session, hold: PartitionHold) -> None:
        super().__init__(session, hold)
        #: From 0 to the count of the group minus 1.
        self.number = hold.number


class BaseRegistration:
    """What `Registration` and `AsyncRegistration` share."""

    def __init__(self, session: Session, membership: Membership) -> None:
        #: The name of the service.
        self.name = membership.options.name
        self._session, self._membership = session, membership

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
        #: Set when the cluster refuses the first registration for good, and when the client is closed.
        self.stopping: threading.Event = StateEvent(self.name, membership, lambda: _should_stop(session, membership))

    def update(self, value: str | bytes) -> None:
        """Changes the value, at most 4 KiB. In an outage, it returns within the timeout, and the client retries."""
        self._session.perform(self._update(value))


class AsyncRegistration(BaseRegistration):
    """A member of a service, for a task."""

    __module__ = "leasehold"

    async def update(self, value: str | bytes) -> None:
        """Like `Registration.update`."""
        await self._session.perform_async(self._update(value))
