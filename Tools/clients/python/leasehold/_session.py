"""How threads and tasks pass commands to the core of a client, and wait for the results."""

from __future__ import annotations

import asyncio
import math
import random
from typing import Any, Callable, Sequence, TypeVar, Union

from . import _exit, _system
from ._core.activity import Activity
from ._core.calls import Call
from ._core.core import Core
from ._core.errors import LeaseholdError
from ._core.http import Endpoint
from ._core.instances import Instances
from ._core.messages import Attempt, Completed, Response
from ._runtime import Runtime
from ._transport import IdentityFiles

Value = TypeVar("Value")
#: Runs on the thread of the runtime, with the core, a ticket to complete and the time.
Command = Callable[[Core, Any, float], None]


class ThreadTicket(_system.Wakeup):
    """The result for one thread."""

    value: Any = None
    error: BaseException | None = None


class TaskTicket:
    """The result for one task."""

    value: Any = None
    error: BaseException | None = None

    def __init__(self, runtime: Runtime) -> None:
        self._runtime, self._loop = runtime, asyncio.get_running_loop()
        self.future: asyncio.Future[None] = self._loop.create_future()

    def wake(self) -> None:
        """Completes the future. Any thread can call this."""
        self._runtime.call_in_loop(self._loop, self._resolve)

    def _resolve(self) -> None:
        if not self.future.done():
            self.future.set_result(None)


Ticket = Union[ThreadTicket, TaskTicket]


class Session:
    """A client in one process. Each way to wait has a form for threads, and one for tasks."""

    def __init__(
        self,
        runtime: Runtime,
        endpoints: Sequence[Endpoint],
        identity_files: IdentityFiles,
        implicit_endpoints: str | None = None,
    ) -> None:
        self.runtime, self.identity_files = runtime, identity_files
        #: The argument for `_test_servers.refusal`.
        self.implicit_endpoints = implicit_endpoints
        #: In random order, so that clients spread over the nodes, also when one fails. Programs can seed `random`.
        self.endpoints = random.SystemRandom().sample(endpoints, len(endpoints))
        #: Whether new calls and activities are refused.
        self.is_closed = False
        #: The tickets that are not completed. Only the thread of the runtime uses this and the core.
        self.tickets: set[Ticket] = set()
        # With one instance for all clients, a request to a silent cluster would keep others from forgetting answers.
        self.instances = runtime.instances.setdefault((frozenset(map(str, endpoints)), identity_files), Instances())
        self.core = self.create_core()

    # The thread of the runtime

    def create_core(self) -> Core:
        """Returns a core without claims or requests."""
        names = [str(endpoint) for endpoint in self.endpoints]
        are_urls = any(endpoint.is_url for endpoint in self.endpoints)
        return Core(names, self.instances, self.runtime.claims_by_owner, are_urls)

    def handle_end(self, attempt: Attempt, outcome: Response | LeaseholdError) -> None:
        """Queues the end of an attempt for the core."""
        self.runtime.outcomes.append((self, attempt, outcome))

    def complete(self, result: Completed) -> None:
        """Wakes a caller with its result."""
        self.tickets.discard(result.ticket)
        result.ticket.value, result.ticket.error = result.value, result.error
        result.ticket.wake()

    def _ensure_open(self) -> None:
        if self.is_closed:
            raise LeaseholdError("stopped", "the client was closed")

    # Commands

    def start_command(self, activity: Activity) -> Command:
        """Returns the command that begins an activity for the calling thread."""
        thread = self.runtime.owner()

        def start(core: Core, ticket: Any, now: float) -> None:
            self._ensure_open()
            if self.runtime.exiting_owner not in (None, thread):
                # This ends a daemon thread without a traceback.
                return self.complete(Completed(ticket, error=SystemExit()))
            if activity.on_loss is _exit.exit_process:
                self.runtime.prepare_exit_timers()
            elif activity.on_loss is not None:
                self.runtime.prepare_handler_thread()
            core.start(activity, ticket, now)

        return start

    def _call_command(self, call: Call[Any], timeout: float) -> Command:
        def start(core: Core, ticket: Any, now: float) -> None:
            self._ensure_open()
            core.calls.start(call, timeout, ticket, now)

        return start

    def _abandon(self, ticket: Ticket) -> None:
        self.notify(lambda core, _, now: core.calls.abandon(ticket, now))

    def notify(self, command: Command) -> None:
        """Queues a command without a ticket."""
        if self.runtime.is_current:
            self.runtime.submit(self, command, None)

    def _can_wait(self) -> bool:
        try:
            self.runtime.ensure_can_wait()
        except LeaseholdError:
            return False
        return True

    # Threads

    def perform(self, command: Command, ticket: ThreadTicket | None = None) -> Any:
        """Runs a command on the core, and waits for the completion of its ticket. The core limits the time."""
        runtime = self.runtime
        runtime.ensure_can_wait()
        runtime.warn_if_loop_runs()
        ticket = ticket or ThreadTicket()
        runtime.submit(self, command, ticket)
        while not ticket.is_set:
            ticket.sleep(math.inf)
            if not ticket.is_set:
                runtime.ensure_can_wait()
        return _result(ticket)

    def clean_up(self, command: Command) -> None:
        """Like `perform`, but raises no error of the client, which would hide that of the caller."""
        ticket = ThreadTicket()
        if self.runtime.is_current:
            self.runtime.submit(self, command, ticket)
        while not ticket.is_set and self._can_wait():
            ticket.sleep(math.inf)

    def call(self, call: Call[Value], timeout: float) -> Value:
        """Sends a request. It is given up if an exception ends the wait for it."""
        ticket = ThreadTicket()
        try:
            return call.combine(self.perform(self._call_command(call, timeout), ticket))
        finally:
            if not ticket.is_set:
                self._abandon(ticket)

    def wait_until(self, activity: Activity, condition: Callable[[], object]) -> None:
        """Waits until a condition on the state of an activity holds."""
        while not condition():
            self.runtime.ensure_can_wait()
            self.runtime.warn_if_loop_runs()
            sleeper = _system.Wakeup()
            try:
                activity.listeners.add(sleeper)
                if not condition():
                    sleeper.sleep(math.inf)
            finally:
                activity.listeners.discard(sleeper)

    # Tasks

    async def perform_async(self, command: Command, ticket: TaskTicket | None = None) -> Any:
        """Like `perform`. A cancellation does not end the command."""
        self.runtime.ensure_can_wait()
        ticket = ticket or TaskTicket(self.runtime)
        self.runtime.submit(self, command, ticket)
        await ticket.future
        return _result(ticket)

    async def clean_up_async(self, command: Command) -> None:
        """Like `clean_up`. The command is queued before a cancellation can arrive."""
        ticket = TaskTicket(self.runtime)
        if self.runtime.is_current:
            self.runtime.submit(self, command, ticket)
        if self._can_wait():
            await ticket.future

    async def call_async(self, call: Call[Value], timeout: float) -> Value:
        """Like `call`."""
        ticket = TaskTicket(self.runtime)
        try:
            return call.combine(await self.perform_async(self._call_command(call, timeout), ticket))
        except asyncio.CancelledError:
            self._abandon(ticket)
            raise

    async def wait_until_async(self, activity: Activity, condition: Callable[[], object]) -> None:
        """Like `wait_until`."""
        while not condition():
            self.runtime.ensure_can_wait()
            await self.sleep_async(activity, condition)

    async def sleep_async(
        self, activity: Activity, condition: Callable[[], object], seconds: float | None = None
    ) -> None:
        """Sleeps until the next change of an activity, unless the condition holds."""
        sleeper = TaskTicket(self.runtime)
        try:
            activity.listeners.add(sleeper)
            if not condition():
                await asyncio.wait([sleeper.future], timeout=seconds)
        finally:
            activity.listeners.discard(sleeper)


def _result(ticket: Ticket) -> Any:
    if ticket.error is not None:
        raise ticket.error
    return ticket.value
