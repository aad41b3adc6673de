"""Drives the cores of all clients of a process, on one background thread.

Callers only append to a queue and sleep. So an exception from a signal handler never interrupts the core, and a signal
handler never finds a lock of the client taken. The thread blocks on nothing but `poll`: logs, callbacks, name lookups
and files have other threads.
"""
from __future__ import annotations

import _thread
import atexit
import collections
import logging
import math
import os
import socket
import sys
import threading
import weakref
from typing import Any, Callable, Sequence

from . import _exit, _system
from ._arguments import refuse_deferred_result
from ._core.claim import Claim, Phase
from ._core.claims import ClaimsByOwner
from ._core.core import Core
from ._core.errors import LeaseholdError, LeaseLostError
from ._core.http import Endpoint
from ._core.messages import Abort, Attempt, Completed, Effect, Lost, Notice, Response
from ._core.requests import Instance
from ._log import BackgroundLog
from ._transport import Credentials, Transport

#: For how many seconds the end of the process waits for releases, cancels and log messages.
_EXIT_SECONDS = 2.0

Command = Callable[[Core, Any, float], None]


class Ticket(_system.Wakeup):
    """The result for one caller."""

    value: Any = None
    error: BaseException | None = None
    #: Whether its command may have been queued.
    is_submitted = False


class Session:
    """A client in one process."""

    def __init__(self, runtime: Runtime, endpoints: Sequence[Endpoint], credentials: Credentials) -> None:
        self.runtime, self.endpoints, self.credentials = runtime, endpoints, credentials
        #: The tickets that are not completed. Only the thread of the runtime uses this and the core.
        self.tickets: set[Ticket] = set()
        # With one instance for all clients, a request to a silent cluster would keep others from forgetting answers.
        # `random` would repeat its numbers after a fork or a fixed seed.
        self.instance = runtime.instances.setdefault(
            (frozenset(map(str, endpoints)), credentials), Instance(int.from_bytes(os.urandom(8), "big") >> 1 or 1))
        self.core = self.create_core()

    def create_core(self) -> Core:
        """Returns a core without claims or requests."""
        return Core([str(endpoint) for endpoint in self.endpoints], self.instance, self.runtime.claims_by_owner)

    def handle_end(self, attempt: Attempt, outcome: Response | LeaseholdError) -> None:
        """Queues the end of an attempt for the core."""
        self.runtime.outcomes.append((self, attempt, outcome))

    def complete(self, result: Completed) -> None:
        """Wakes a caller with its result. Only the thread of the runtime calls this."""
        self.tickets.discard(result.ticket)
        result.ticket.value, result.ticket.error = result.value, result.error
        result.ticket.wake()

    def call(self, method: str, path: str, body: bytes | None, timeout: float) -> Any:
        """Sends any request. An acquire is cancelled if an exception ends the wait for it."""
        ticket = Ticket()
        try:
            return self.perform(lambda core, ticket, now: core.call(method, path, body, timeout, ticket, now), ticket)
        except BaseException:
            if not ticket.is_set and ticket.is_submitted:
                error = LeaseholdError("stopped", "the request was given up")
                self.runtime.submit(self, lambda core, _, now: core.abandon_call(ticket, error, now), None)
            raise

    def perform(self, command: Command, ticket: Ticket | None = None) -> Any:
        """Runs a command on the core, and waits for the completion of its ticket. The core limits the time."""
        runtime = self.runtime
        runtime.ensure_can_wait()
        ticket = ticket or Ticket()
        ticket.is_submitted = True
        runtime.submit(self, command, ticket)
        while not ticket.is_set:
            ticket.sleep(math.inf)
            if not ticket.is_set:
                runtime.ensure_can_wait()
        if ticket.error is not None:
            raise ticket.error
        return ticket.value

    def close(self, claim: Claim, seconds: float) -> str | None:
        """Ends a claim. Waits for the cluster at most that long; the client goes on trying afterwards.

        Returns the reason of a loss that only the release has revealed.
        """
        runtime, ticket = self.runtime, Ticket()
        if not runtime.is_current:
            return None
        runtime.submit(self, lambda core, ticket, now: core.claims.close(claim, ticket, now), ticket)
        end = _system.now() + seconds
        while not ticket.is_set and _system.now() < end:
            try:
                runtime.ensure_can_wait()
            except LeaseholdError:
                break
            ticket.sleep(end - _system.now())
        return None if ticket.value is None else str(ticket.value)


class BlockReference(weakref.ref):  # type: ignore[type-arg]
    """Refers to the context manager of a claim, and has what the runtime needs for its loss.

    An exception from a signal handler can prevent the call of `__exit__`. The claim then ends with the context manager.
    """

    session: Session
    #: Set last, because an exception can interrupt the caller before.
    claim: Claim | None = None
    on_lost: Callable[[LeaseLostError], object] | None
    #: The callers of `lease.lost.wait`.
    sleepers: set[_system.Wakeup]


class Runtime:
    """The thread, connections and timers of one process."""

    def __init__(self) -> None:
        self.claims_by_owner: ClaimsByOwner = {}
        #: One for each set of endpoints and credentials.
        self.instances: dict[Any, Instance] = {}
        self.log = BackgroundLog()
        self.outcomes: collections.deque[tuple[Session, Attempt, Response | LeaseholdError]] = collections.deque()
        #: Its `append` is the callback of the references. A callback in Python would swallow a KeyboardInterrupt.
        self.dropped_blocks: collections.deque[BlockReference] = collections.deque()
        self.is_inherited = False
        #: The thread that ends the process. From then on, only it can acquire leases.
        self.exiting_owner: Any = None
        self._pid = os.getpid()
        #: An entry without a session announces the end of the process.
        self._commands: collections.deque[tuple[Session | None, Any, Ticket | None]] = collections.deque()
        #: The sessions that have something to do.
        self._sessions: dict[Session, None] = {}
        self._transport = Transport(self._wake)
        self._exit_timers: _exit.ExitTimers | None = None
        self._spare_thread: _system.SpareThread | None = None
        self._running = _thread.allocate_lock()
        self._thread_id: int | None = None
        self._local = threading.local()
        self._exit_ticket: Ticket | None = None
        try:
            self._wake_reader, self._wake_writer = socket.socketpair()
        except OSError:
            raise LeaseholdError("client_limit_reached", "the client cannot start: too many files are open") from None
        self._wake_reader.setblocking(False)
        self._wake_writer.setblocking(False)
        # A process that multiprocessing has forked ends without our atexit function.
        if sys.modules.get("multiprocessing.util") and sys.modules["multiprocessing.process"].parent_process():
            sys.modules["multiprocessing.util"].Finalize(None, _stop_waiters_after_threads, exitpriority=0)

    # Callers

    @property
    def is_current(self) -> bool:
        """False in a forked process. The process ID also reveals a fork that has skipped Python's hooks."""
        return self._pid == os.getpid() and not self.is_inherited

    def owner(self) -> Any:
        """Identifies the calling thread or greenlet. A thread ID would be reused after the end of its thread."""
        greenlet = _system.current_greenlet()
        return (self._local if greenlet is None else greenlet).__dict__.setdefault("leasehold_owner", object())

    def ensure_can_wait(self) -> None:
        """Starts the thread if it does not run. Raises if it could never answer the caller."""
        if not self.is_current:
            raise LeaseholdError("forked", "the request belongs to the parent process, not to this forked one")
        if sys.is_finalizing():
            raise LeaseholdError("stopped", "the client has stopped, because the interpreter is shutting down")
        if _thread.get_ident() == self._thread_id:
            raise LeaseholdError("deadlock", "a finalizer or handler has called the client on the client's own thread")
        if not self._running.locked() and not _system.start_thread(self._run):
            raise LeaseholdError(
                "client_limit_reached", "the client cannot start its thread: the process has too many, or is ending")

    def submit(self, session: Session | None, command: Any, ticket: Ticket | None) -> None:
        """Queues a command. Each caller waits for its own, which limits the queue."""
        self._commands.append((session, command, ticket))
        self._wake()

    def _wake(self) -> None:
        try:
            if self.is_current:
                self._wake_writer.send(b"\0")
        except OSError:
            # The buffer is full, so the thread wakes anyway.
            pass

    def stop_waiters(self) -> None:
        """Takes the waiters of daemon threads out of their queues, and lets releases and cancels finish.

        Leases of daemon threads are not released: their work runs until the process has ended.
        """
        self.exiting_owner = self.owner()
        ticket, end = Ticket(), _system.now() + _EXIT_SECONDS
        if self._running.locked():
            self.submit(None, None, ticket)
            while not ticket.is_set and _system.now() < end:
                ticket.sleep(end - _system.now())
        self.log.flush(end)

    # The thread

    def prepare_exit_timers(self) -> None:
        """Creates the timers for `exit_process`. Raises if that fails."""
        if not _exit.HAS_KERNEL_TIMERS:
            self.log.add(logging.WARNING, "on this system, exit_process waits for a native call that holds the GIL")
        elif self._exit_timers is None:
            self._exit_timers = _exit.ExitTimers()

    def prepare_handler_thread(self) -> None:
        """Makes sure that a call of `on_lost` gets a thread. Raises if that fails."""
        thread = self._spare_thread or _system.SpareThread()
        if not thread.has_started:
            raise LeaseholdError(
                "client_limit_reached", "on_lost needs a thread, but the process has too many, or is ending")
        self._spare_thread = thread

    def _run(self) -> None:
        if not self._running.acquire(False):
            return
        try:
            self._thread_id = _thread.get_ident()
            ready: set[int] = set()
            # Under gevent, this thread is a greenlet and survives a fork.
            while self.is_current:
                try:
                    self._turn(ready)
                    ready = self._transport.wait(self._wake_reader, self._sleep_time())
                except Exception as error:
                    ready = set()
                    self._fail_closed(error)
        finally:
            self._thread_id = None
            self._running.release()

    def _sleep_time(self) -> float | None:
        if self._commands or self.outcomes or self.dropped_blocks:
            return 0.0
        timer = min([self._transport.next_timer, *(session.core.next_timer for session in self._sessions)])
        seconds = max(0.0, timer - _system.now())
        if self._sessions:
            return min(seconds, _system.LONGEST_SLEEP)
        return None if seconds == math.inf else seconds

    def _turn(self, ready: set[int]) -> None:
        if self._wake_reader.fileno() in ready:
            try:
                self._wake_reader.recv(4096)
            except BlockingIOError:
                pass
        self._transport.handle_events(ready)
        while self.outcomes:
            session, attempt, outcome = self.outcomes.popleft()
            if isinstance(outcome, Response):
                session.core.requests.handle_response(attempt, outcome, _system.now())
            else:
                session.core.requests.handle_failure(attempt, outcome, _system.now())
        # A block is dropped after its commands were queued, and they must run first.
        dropped_count = len(self.dropped_blocks)
        for _ in range(len(self._commands)):
            self._run_command(*self._commands.popleft())
        for _ in range(dropped_count):
            self._end_dropped_claim(self.dropped_blocks.popleft())
        effects = []
        for session in self._sessions:
            session.core.handle_timers(_system.now())
            effects += [(session, effect) for effect in session.core.take_effects()]
        # The timers are set before a caller gets its lease.
        if self._exit_timers:
            times = [(math.inf, math.inf), *(session.core.claims.exit_times for session in self._sessions)]
            self._exit_timers.set(min(exit_at for exit_at, _ in times), min(kill_at for _, kill_at in times))
        for session, effect in sorted(effects, key=lambda pair: not isinstance(pair[1], Lost)):
            self._perform(session, effect)
        self._sessions = {session: None for session in self._sessions if not session.core.is_idle}
        if self._exit_ticket and not any(session.core.claims.cleanup_count for session in self._sessions):
            self._exit_ticket.wake()
            self._exit_ticket = None

    def _run_command(self, session: Session | None, command: Any, ticket: Ticket | None) -> None:
        if session is None:
            self._exit_ticket = ticket
            for session in self._sessions:
                # This ends a thread without a traceback.
                session.core.end_waits(SystemExit(), _system.now())
            return
        self._sessions[session] = None
        if ticket is not None:
            session.tickets.add(ticket)
        try:
            command(session.core, ticket, _system.now())
        except LeaseholdError as error:
            self._perform(session, Completed(ticket, error=error))

    def _end_dropped_claim(self, block: BlockReference) -> None:
        # The reference and the claim refer to each other.
        claim, block.claim = block.claim, None
        if claim is not None and claim.phase is not Phase.CLOSED:
            self._sessions[block.session] = None
            block.session.core.claims.lose(claim, "dropped", _system.now())
            block.session.core.claims.close(claim, None, _system.now())

    def _perform(self, session: Session, effect: Effect) -> None:
        if isinstance(effect, Attempt):
            if self.is_current and not effect.is_aborted:
                endpoint = session.endpoints[effect.endpoint]
                self._transport.send(effect, endpoint, session.credentials, session.handle_end)
        elif isinstance(effect, Abort):
            self._transport.abort(effect.attempt)
        elif isinstance(effect, Completed):
            session.complete(effect)
        elif isinstance(effect, Lost):
            self._report_loss(effect.context, effect.error)
        elif isinstance(effect, Notice):
            self.log.add(logging.WARNING, effect.text)

    def _report_loss(self, block: BlockReference, error: Any) -> None:
        on_lost = block.on_lost
        if on_lost is _exit.exit_process:
            _exit.exit_process(error)
        for sleeper in list(block.sleepers):
            sleeper.wake()

        def call_handler() -> None:
            try:
                if on_lost is not None:
                    refuse_deferred_result(on_lost(error), "on_lost")
            except SystemExit:
                # It would end only this thread, and the work would go on.
                _exit.exit_process(error)
            except BaseException as failure:
                self.log.add(logging.ERROR, f"on_lost of {error.name} has failed, and the work may go on", failure)

        if on_lost is not None and not _system.start_thread(call_handler) and self._spare_thread:
            self._spare_thread.call(call_handler)
        self.log.add(logging.ERROR, str(error))

    def _fail_closed(self, error: Exception) -> None:
        """After an unexpected exception, no state can be trusted: all leases are lost, and all callers get an error."""
        self.log.add(logging.ERROR, "the client has failed, and gives up its leases", error)
        sessions, self._sessions = self._sessions, {}
        self.claims_by_owner = {}
        self.outcomes.clear()
        self._transport.close()
        self._transport = Transport(self._wake)
        for session in sessions:
            session.instance.unanswered.clear()
            core, session.core = session.core, session.create_core()
            for claim in core.claims.abandon("internal", _system.now()):
                if claim.tenure:
                    self._report_loss(claim.context, LeaseLostError(claim.tenure.name, "internal"))
            for ticket in list(session.tickets):
                failure = LeaseholdError("internal", "the client has failed; its log has the cause")
                self._perform(session, Completed(ticket, error=failure))
        # A lasting cause must not keep a processor busy.
        _system.Wakeup().sleep(0.05)


#: The runtime of this process, and those of its ancestors. They are kept, because their descriptors may have been
#: closed and reused, as by a program that becomes a daemon.
_runtimes: dict[int, Runtime] = {}
_inherited: list[Runtime] = []


def current_runtime() -> Runtime:
    """Returns the runtime of this process."""
    pid = os.getpid()
    return _runtimes.get(pid) or _runtimes.setdefault(pid, Runtime())


def _disown_runtimes() -> None:
    # A descendant can have the same process ID: in another namespace, or after the end of its ancestor.
    for runtime in _runtimes.values():
        runtime.is_inherited = True
        _inherited.append(runtime)
    _runtimes.clear()


def _stop_waiters() -> None:
    runtime = _runtimes.get(os.getpid())
    if runtime is not None:
        runtime.stop_waiters()


def _stop_waiters_after_threads() -> None:
    """Does what `_stop_waiters` does, as soon as only daemon threads are left."""
    def others() -> list[threading.Thread]:
        return [
            thread for thread in threading.enumerate()
            if not thread.daemon and thread.is_alive() and thread is not threading.current_thread()]

    def stop() -> None:
        while threads := others():
            threads[0].join()
        _stop_waiters()

    if others():
        # They may wait for the end of the main thread.
        threading.Thread(target=stop, daemon=False).start()
    else:
        _stop_waiters()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_disown_runtimes)
atexit.register(_stop_waiters)
