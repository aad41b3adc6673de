"""Drives the cores of all clients of a process, on one background thread.

Callers only append to a queue and sleep. So an exception from a signal handler never interrupts the core, and a signal
handler never finds a lock of the client taken. The thread blocks on nothing but `poll`: logs, callbacks, name lookups
and files have other threads.
"""

from __future__ import annotations

import _thread
import asyncio
import atexit
import collections
import logging
import math
import os
import socket
import sys
import threading
import weakref
from typing import Any, Callable, Protocol

from . import _exit, _system, _test_servers
from ._arguments import refuse_deferred_result
from ._core.activity import Activity
from ._core.claim import Caller
from ._core.claims import ClaimsByOwner
from ._core.core import Core
from ._core.errors import LeaseholdError, LeaseLostError
from ._core.http import Endpoint
from ._core.instances import Instances
from ._core.messages import Abort, Attempt, Changed, Completed, Effect, LossPolicyDue, Lost, Notice, Response
from ._log import BackgroundLog
from ._transport import IdentityFiles, Transport

#: For how many seconds the end of the process waits for this thread, and then for `on_loss` and log messages.
_EXIT_SECONDS = 1.1
#: The most commands of one turn. Renewals and losses have their turn in between.
_COMMANDS_PER_TURN = 500


class CoreHost(Protocol):
    """What the thread needs from a `Session`, which describes these members."""

    core: Core
    endpoints: list[Endpoint]
    identity_files: IdentityFiles
    implicit_endpoints: str | None
    instances: Instances
    tickets: set[Any]

    def create_core(self) -> Core: ...

    def handle_end(self, attempt: Attempt, outcome: Response | LeaseholdError) -> None: ...

    def complete(self, result: Completed) -> None: ...


class BlockReference(weakref.ref):  # type: ignore[type-arg]
    """Refers to the context manager of an activity.

    An exception from a signal handler can prevent the call of `__exit__`. The activity then ends with that object.
    """

    session: CoreHost
    activity: Activity


class Runtime:
    """The thread, connections and timers of one process."""

    def __init__(self) -> None:
        self.claims_by_owner: ClaimsByOwner = {}
        #: One for each set of endpoints and credentials.
        self.instances: dict[Any, Instances] = {}
        self.log = BackgroundLog()
        self.outcomes: collections.deque[tuple[CoreHost, Attempt, Response | LeaseholdError]] = collections.deque()
        #: Its `append` is the callback of the references. A callback in Python would swallow a KeyboardInterrupt.
        self.dropped_blocks: collections.deque[BlockReference] = collections.deque()
        self.is_inherited = False
        #: The thread that ends the process. From then on, only it can acquire leases.
        self.exiting_owner: Any = None
        self._pid = os.getpid()
        self._commands: collections.deque[tuple[CoreHost, Any, Any]] = collections.deque()
        #: The sessions that have something to do.
        self._sessions: dict[CoreHost, None] = {}
        #: They outlive a failure of the client, which replaces the transport.
        self._file_readers = _system.ThreadPool()
        self._transport = Transport(self._wake, self._warn, self._file_readers)
        self._exit_timers: _exit.ExitTimers | None = None
        self._spare_thread: _system.SpareThread | None = None
        #: One for each call of `on_loss` that has not returned.
        self._handler_ends: set[_system.Wakeup] = set()
        self._running = _thread.allocate_lock()
        self._thread_id: int | None = None
        self._local = threading.local()
        self._is_awake = False
        #: What this turn passes to each event loop. One message for each saves system calls.
        self._loop_calls: dict[asyncio.AbstractEventLoop, list[Callable[[], None]]] = {}
        self._has_warned_of_blocking = False
        try:
            self._wake_reader, self._wake_writer = socket.socketpair()
        except OSError:
            raise LeaseholdError("client_limit_reached", "the client cannot start: too many files are open") from None
        self._wake_reader.setblocking(False)
        self._wake_writer.setblocking(False)
        # A process that multiprocessing has forked ends without our atexit function.
        if sys.modules.get("multiprocessing.util") and sys.modules["multiprocessing.process"].parent_process():
            sys.modules["multiprocessing.util"].Finalize(None, _handle_exit_after_threads, exitpriority=0)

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
                "client_limit_reached", "the client cannot start its thread: the process has too many, or is ending"
            )

    def warn_if_loop_runs(self) -> None:
        """Logs once that a blocking call stops an event loop. It is no error, because notebooks run in one."""
        if not self._has_warned_of_blocking and asyncio._get_running_loop() is not None:
            self._has_warned_of_blocking = True
            self.log.add(logging.WARNING, "a call of Client blocks the event loop; use `async with` or AsyncClient")

    def call_in_loop(self, loop: asyncio.AbstractEventLoop, function: Callable[[], None]) -> None:
        """Lets an event loop call a function that raises nothing. Any thread can call this."""
        if _thread.get_ident() == self._thread_id:
            self._loop_calls.setdefault(loop, []).append(function)
        elif self.is_current:
            _send_to_loop(loop, [function])

    def submit(self, session: CoreHost, command: Any, ticket: Any) -> None:
        """Queues a command. Each caller waits for its own, which limits the queue."""
        self._commands.append((session, command, ticket))
        if not self._is_awake:
            self._wake()

    def _wake(self) -> None:
        try:
            if self.is_current:
                self._wake_writer.send(b"\0")
        except OSError:
            # The buffer is full, so the thread wakes anyway.
            pass

    def handle_exit(self) -> None:
        """Stops the work and the waits of daemon threads as `close` does. Leases of work that goes on expire."""
        self.exiting_owner, end = self.owner(), _system.now() + _EXIT_SECONDS

        def stop(core: Core, ticket: Any, now: float) -> None:
            nonlocal end
            # The thread runs, so the core limits the time.
            end = math.inf
            core.handle_exit(Caller(blocks=frozenset([self.exiting_owner])), ticket, now)

        tickets = {session: _system.Wakeup() for session in list(self._sessions)}
        for session, ticket in tickets.items():
            self.submit(session, stop, ticket)
        for ticket in tickets.values():
            while not ticket.is_set and _system.now() < end and self._running.locked():
                ticket.sleep(end - _system.now())
        end = _system.now() + _EXIT_SECONDS
        for ticket in list(self._handler_ends):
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
        """Makes sure that a call of `on_loss` gets a thread. Raises if that fails."""
        thread = self._spare_thread or _system.SpareThread()
        if not thread.has_started:
            raise LeaseholdError(
                "client_limit_reached", "on_loss needs a thread, but the process has too many, or is ending"
            )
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
                    self._is_awake = True
                    self._turn(ready)
                    # A command that was queued before this line ends the sleep through its time.
                    self._is_awake = False
                    ready = self._transport.wait(self._wake_reader, self._sleep_time())
                except Exception as error:
                    ready = set()
                    self._fail_closed(error)
        finally:
            self._thread_id, self._is_awake = None, False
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
            session.core.handle_outcome(attempt, outcome, _system.now())
        # A block is dropped after its commands were queued, and they must run first.
        dropped_count, command_count = len(self.dropped_blocks), len(self._commands)
        for _ in range(min(command_count, _COMMANDS_PER_TURN)):
            self._run_command(*self._commands.popleft())
        for _ in range(dropped_count if command_count <= _COMMANDS_PER_TURN else 0):
            self._end_dropped_activity(self.dropped_blocks.popleft())
        effects = []
        for session in self._sessions:
            session.core.handle_timers(_system.now())
            effects += [(session, effect) for effect in session.core.take_effects()]
        # The timers are set before a caller gets its lease.
        if self._exit_timers:
            times = [(math.inf, math.inf), *(session.core.claims.exit_times for session in self._sessions)]
            self._exit_timers.set(min(exit_at for exit_at, _ in times), min(kill_at for _, kill_at in times))
        # The work is signalled before any request is sent. Work that wakes could take the GIL from `exit_process`.
        for session, effect in effects:
            if isinstance(effect, LossPolicyDue):
                self._apply_loss_policy(effect.activity, effect.error)
        for session, effect in effects:
            if isinstance(effect, Lost):
                self._report_loss(effect.context, effect.error)
            elif isinstance(effect, Changed):
                wake_listeners(effect.activity)
        self._flush_loop_calls()
        for session, effect in effects:
            self._perform(session, effect)
        self._flush_loop_calls()
        self._sessions = {session: None for session in self._sessions if not session.core.is_idle}

    def _flush_loop_calls(self) -> None:
        while self._loop_calls:
            _send_to_loop(*self._loop_calls.popitem())

    def _run_command(self, session: CoreHost, command: Any, ticket: Any) -> None:
        self._sessions[session] = None
        if ticket is not None:
            session.tickets.add(ticket)
        try:
            command(session.core, ticket, _system.now())
        except LeaseholdError as error:
            self._perform(session, Completed(ticket, error=error))

    def _end_dropped_activity(self, block: BlockReference) -> None:
        core, now = block.session.core, _system.now()
        if not block.activity.has_ended and not block.activity.outlives_block:
            self._sessions[block.session] = None
            held = [claim for claim in block.activity.claims if claim.tenure and not claim.tenure.ending(now)]
            for claim in held:
                core.claims.lose(claim, "dropped", now)
            if held and held[0].loss_ticket and block.activity.on_loss:
                # Nothing will report the end of this work.
                core.effects.append(LossPolicyDue(block.activity, LeaseLostError(held[0].options.name, "dropped")))
            core.end(block.activity, 0.0, None, now)

    def _perform(self, session: CoreHost, effect: Effect) -> None:
        if isinstance(effect, Attempt):
            if refusal := _test_servers.refusal(session.implicit_endpoints):
                session.handle_end(effect, refusal)
            elif self.is_current and not effect.is_aborted:
                # The core lists a lone endpoint once for each of its pools.
                pool, index = divmod(effect.endpoint, len(session.endpoints))
                self._transport.send(effect, session.endpoints[index], pool, session.identity_files, session.handle_end)
        elif isinstance(effect, Abort):
            self._transport.abort(effect.attempt)
        elif isinstance(effect, Completed):
            session.complete(effect)
        elif isinstance(effect, Notice):
            self._warn(effect.text)

    def _warn(self, text: str) -> None:
        self.log.add(logging.WARNING, text)

    def _report_loss(self, activity: Activity, error: LeaseLostError) -> None:
        wake_listeners(activity)
        self.log.add(logging.ERROR, str(error))

    def _apply_loss_policy(self, activity: Activity, error: LeaseLostError) -> None:
        if activity.has_applied_policy:
            return
        on_loss, activity.has_applied_policy = activity.on_loss, True
        if on_loss is _exit.exit_process:
            _exit.exit_process(error)
            return
        if on_loss is None:
            return self.log.add(logging.WARNING, f"the work is still running, although {error.message}")

        def call_handler() -> None:
            try:
                refuse_deferred_result(on_loss(error), "on_loss")
            except SystemExit:
                # It would end only this thread, and the work would go on.
                _exit.exit_process(error)
            except BaseException as failure:
                self.log.add(logging.ERROR, f"on_loss of {error.name} has failed, and the work may go on", failure)
            finally:
                self._handler_ends.discard(end)
                end.wake()

        end = _system.Wakeup()
        self._handler_ends.add(end)
        if not _system.start_thread(call_handler) and self._spare_thread:
            self._spare_thread.call(call_handler)

    def _fail_closed(self, error: Exception) -> None:
        """After an unexpected exception, no state can be trusted: all leases are lost, and all callers get an error."""
        self.log.add(logging.ERROR, "the client has failed, and gives up its leases", error)
        sessions, self._sessions = self._sessions, {}
        self.claims_by_owner = {}
        self.outcomes.clear()
        self._transport.close()
        self._transport = Transport(self._wake, self._warn, self._file_readers)
        for session in sessions:
            session.instances.current.unanswered.clear()
            core, session.core = session.core, session.create_core()
            code, message = "internal", "the client has failed; its log has the cause"
            lost, changes = core.abandon(LeaseholdError(code, message), _system.now())
            for activity, name in {claim.context: claim.options.name for claim in lost}.items():
                if activity.on_loss:
                    # No timer is left to do this later.
                    self._apply_loss_policy(activity, LeaseLostError(name, code))
                self._report_loss(activity, LeaseLostError(name, code))
            for change in changes:
                wake_listeners(change.activity)
            for ticket in list(session.tickets):
                session.complete(Completed(ticket, error=LeaseholdError(code, message)))
        self._flush_loop_calls()
        # A lasting cause must not keep a processor busy.
        _system.Wakeup().sleep(0.05)


def wake_listeners(activity: Activity) -> None:
    """Lets the callers of an activity look at its state again. Any thread can call this."""
    for listener in list(activity.listeners):
        listener.wake()


def _send_to_loop(loop: asyncio.AbstractEventLoop, functions: list[Callable[[], None]]) -> None:
    def call_all() -> None:
        for function in functions:
            function()

    try:
        loop.call_soon_threadsafe(call_all)
    except RuntimeError:
        # The loop is closed, so nothing waits there.
        pass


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


def _handle_exit() -> None:
    runtime = _runtimes.get(os.getpid())
    if runtime is not None:
        runtime.handle_exit()


def _handle_exit_after_threads() -> None:
    """Does what `_handle_exit` does, as soon as only daemon threads are left."""

    def others() -> list[threading.Thread]:
        return [
            thread
            for thread in threading.enumerate()
            if not thread.daemon and thread.is_alive() and thread is not threading.current_thread()
        ]

    def stop() -> None:
        while threads := others():
            threads[0].join()
        _handle_exit()

    if others():
        # They may wait for the end of the main thread.
        threading.Thread(target=stop, daemon=False).start()
    else:
        _handle_exit()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_disown_runtimes)
atexit.register(_handle_exit)
