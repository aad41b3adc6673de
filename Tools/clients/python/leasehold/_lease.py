"""A held lease, and the block that holds it."""
from __future__ import annotations

import functools
import math
import threading
from types import TracebackType
from typing import Any, Callable, NoReturn, TypeVar, cast

from . import _system
from ._arguments import check_plain_function, check_text, refuse_unfinished_result
from ._core.claim import Claim, Options
from ._core.core import Core
from ._core.errors import LeaseholdError, LeaseLostError
from ._core.messages import Completed
from ._core.tenure import Ending, Tenure
from ._runtime import BlockReference, Session

Function = TypeVar("Function", bound=Callable[..., Any])

#: For how many seconds a caller that gives up waits until its claim has left the queue.
_LEAVE_SECONDS = 3.0
#: For how many seconds the end of a block waits for the release at least.
_MIN_RELEASE_SECONDS = 0.5
_FORKED = Ending("forked", True)


class LostEvent(threading.Event):
    """An event that reads the clock and the process ID itself, and so depends on no other thread and on no lock."""

    def __init__(self, session: Session, tenure: Tenure, sleepers: set[_system.Wakeup]) -> None:
        self._session, self._tenure, self._sleepers = session, tenure, sleepers
        self._is_set_by_program = False

    def __repr__(self) -> str:
        return f"<LostEvent {self._tenure.name!r} {'set' if self.is_set() else 'unset'}>"

    def __reduce__(self) -> NoReturn:
        raise TypeError("lease.lost cannot be copied or sent to another process; pass lease.token instead")

    def is_set(self) -> bool:
        """Whether the lease has ended, or the program has called `set`."""
        return self._is_set_by_program or _ending(self._session, self._tenure) is not None

    def set(self) -> None:
        """Wakes all callers of `wait`, for example from a signal handler. The lease stays held."""
        self._is_set_by_program = True
        for sleeper in list(self._sleepers):
            sleeper.wake()

    def clear(self) -> None:
        """Undoes `set`. A loss cannot be undone."""
        self._is_set_by_program = False

    def wait(self, timeout: float | None = None) -> bool:
        """Sleeps until the lease ends, at most `timeout` seconds. Returns whether it has ended."""
        end = math.inf if timeout is None else _system.now() + timeout
        while True:
            sleeper = _system.Wakeup()
            try:
                self._sleepers.add(sleeper)
                now = _system.now()
                if self.is_set():
                    return True
                if now >= end:
                    return False
                sleeper.sleep(min(end, self._tenure.valid_until) - now)
            finally:
                self._sleepers.discard(sleeper)


def _ending(session: Session, tenure: Tenure) -> Ending | None:
    return tenure.ending(_system.now()) if session.runtime.is_current else _FORKED


class Lease:
    """A lease that this process holds. `Client.lease` and `Client.lead` create it.

    Any thread and any signal handler can use it.
    """

    __module__ = "leasehold"

    def __init__(self, session: Session, claim: Claim, tenure: Tenure, sleepers: set[_system.Wakeup]) -> None:
        #: The name of the lease.
        self.name = tenure.name
        #: The fencing token. Send it with every write, and let the resource refuse lower ones.
        self.token = tenure.token
        #: Identifies this claim among those that hold the lease or wait for it.
        self.claim = tenure.claim_id
        #: How long the lease lives without renewal, in seconds.
        self.ttl = claim.options.ttl
        #: Set when the lease is lost, and when its block ends. `lost.wait(5)` is a sleep that ends early in this case.
        self.lost = LostEvent(session, tenure, sleepers)
        self._session, self._claim, self._tenure = session, claim, tenure

    def __repr__(self) -> str:
        return f"<Lease {self.name!r} token={self.token} {self.reason or 'held'}>"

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
        reason = self.reason
        if reason is not None:
            raise LeaseLostError(self.name, reason)

    def update(self, value: str) -> None:
        """Changes the text that others can read, at most 4 KiB. Raises `LeaseLostError` if the lease is lost."""
        check_text(value, "value")
        self.check()
        self._session.perform(
            lambda core, ticket, now: core.holder.update(self._claim, self._tenure, value, ticket, now))

    def save(self, content: str | bytes) -> None:
        """Saves the record for the next holder, at most 16 KiB. The cluster refuses it if the lease is no longer held.

        Raises `LeaseLostError` if the lease is lost. If another holder of a shared lease has saved meanwhile, the error
        has the code `version_mismatch`: call `reload`, and save again.
        """
        if not isinstance(content, (str, bytes)):
            raise TypeError(f"a record is str or bytes, not {type(content).__name__}")
        data = check_text(content, "the record").encode() if isinstance(content, str) else content
        self.check()
        self._session.perform(lambda core, ticket, now: core.holder.save(self._claim, self._tenure, data, ticket, now))

    def reload(self) -> bytes | None:
        """Reads the record again and returns it. Needed only if other holders of a shared lease save, too."""
        if not self._session.runtime.is_current:
            self.check()
        content: bytes | None = self._session.perform(
            lambda core, ticket, now: core.holder.reload(self._claim, self._tenure, ticket, now))
        return content


class LeaseBlock:
    """What `Client.lease` returns: a context manager for one use, or a decorator."""

    def __init__(
        self, prepare: Callable[[], tuple[Session, Options]], on_lost: Callable[[LeaseLostError], object] | None
    ) -> None:
        self._prepare, self._on_lost = prepare, on_lost
        self._unused = [True]
        #: The loss of the lease, after the block has ended.
        self.loss: LeaseLostError | None = None

    def __call__(self, function: Function) -> Function:
        """Holds the lease during each call of a function."""
        what = f"the function {getattr(function, '__qualname__', function)} under client.lease()"
        check_plain_function(function, what)
        if isinstance(function, type):
            raise TypeError("client.lease() would protect only the constructor of a class; decorate its methods")

        @functools.wraps(function)
        def call_with_lease(*arguments: Any, **keywords: Any) -> Any:
            with LeaseBlock(self._prepare, self._on_lost):
                return refuse_unfinished_result(function(*arguments, **keywords), what)

        return cast(Function, call_with_lease)

    def __reduce__(self) -> NoReturn:
        raise TypeError("the result of client.lease() cannot be copied or sent to another process; pass the client")

    def __aenter__(self, *_: object) -> NoReturn:
        raise TypeError(
            "the client has no interface for asyncio; use `with client.lease()` in a function, "
            "and run that with asyncio.to_thread()")

    __aexit__ = __aenter__

    def __enter__(self) -> Lease:
        try:
            self._unused.pop()
        except IndexError:
            raise RuntimeError("the result of client.lease() works for one block; call it again") from None
        session, options = self._prepare()
        runtime = session.runtime
        reference = BlockReference(self, runtime.dropped_blocks.append)
        claim = Claim(options, runtime.owner(), reference)
        reference.session, reference.on_lost, reference.sleepers = session, self._on_lost, set()
        reference.claim = claim

        def acquire(core: Core, ticket: Any, now: float) -> None:
            if runtime.exiting_owner not in (None, claim.owner):
                # This ends a daemon thread without a traceback.
                return session.complete(Completed(ticket, error=SystemExit()))
            if options.exits_process:
                runtime.prepare_exit_timers()
            elif reference.on_lost is not None:
                runtime.prepare_handler_thread()
            core.claims.acquire(claim, ticket, now)

        try:
            self._lease = Lease(session, claim, session.perform(acquire), reference.sleepers)
            # A signal handler may have kept this thread from running since the grant.
            self._lease.check()
            return self._lease
        except BaseException as error:
            # After a failure of the cluster, the caller has waited long enough.
            has_failed = isinstance(error, LeaseholdError) and error.code not in ("held", "deadlock", "already_done")
            session.close(claim, 0.0 if has_failed else min(options.timeout, _LEAVE_SECONDS))
            raise

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        lease = self._lease
        session, tenure, now = lease._session, lease._tenure, _system.now()
        try:
            ending = tenure.finish(now) if session.runtime.is_current else _FORKED
            for sleeper in list(lease.lost._sleepers):
                sleeper.wake()
        finally:
            seconds = max(_MIN_RELEASE_SECONDS, min(lease._claim.options.timeout, tenure.valid_until - now))
            revealed = session.close(lease._claim, seconds)
        reason = ending.reason if ending.is_loss else revealed
        if reason is None:
            return
        self.loss = LeaseLostError(lease.name, reason)
        if error is None:
            raise self.loss
        if not isinstance(error, LeaseLostError) and hasattr(error, "add_note"):
            error.add_note(str(self.loss))
