"""Finds the executor calls and child processes that a block has left running, so that the release can wait (rule 11).

asyncio does not say which task has started them. So the first block on an event loop wraps three methods of that loop:
`run_in_executor`, which `asyncio.to_thread` uses too, `subprocess_exec` and `subprocess_shell`. Calls outside the
context of a block pass through unchanged.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import functools
import inspect
import os
from concurrent.futures import Executor, Future
from typing import Any, Callable, NamedTuple, Sequence

from ._callers import entered_blocks
from ._core.hold import BackgroundWork, Hold


class Leftovers(NamedTuple):
    """The work for which a release waits after the end of its block."""

    #: The block was awaiting these calls, so they are its work, and the wait has no limit.
    cancelled_calls: Sequence[Future[Any]] = ()
    background_work: Sequence[BackgroundWork] = ()


def watch_event_loop() -> None:
    """Records what the running event loop starts, if there is one, in `Hold.executor_calls` and `Hold.children`."""
    loop: Any = asyncio._get_running_loop()
    if loop is not None and not isinstance(loop.run_in_executor, _RunInExecutor):
        # A loop that is written in C may take no attributes.
        with contextlib.suppress(AttributeError, TypeError):
            loop.run_in_executor = _RunInExecutor(loop, "run_in_executor")
            loop.subprocess_exec = _StartChild(loop, "subprocess_exec").start
            loop.subprocess_shell = _StartChild(loop, "subprocess_shell").start


def find_leftovers(hold: Hold, has_raised: bool, was_cancelled: bool) -> Leftovers:
    """Returns the leftovers of a block that has ended with an error, a stop or a loss."""
    cancelled_calls = []
    background_work = []
    for call, (future, function) in hold.executor_calls.copy().items():
        if future.cancelled():
            # A queued call must not start, but asyncio passes a cancellation on only in the next iteration of its loop.
            if not call.cancel() and not call.done():
                cancelled_calls.append(call)
        elif has_raised or was_cancelled:
            # A queued call counts too, because a thread can take it at any moment.
            background_work.append(BackgroundWork(f"the executor call {_function_name(function)}", call.done))
    if was_cancelled:
        background_work += hold.children.copy().values()
    return Leftovers(cancelled_calls, [work for work in background_work if not work.has_ended()])


def call_when_done(calls: Sequence[Future[Any]], function: Callable[[], None]) -> None:
    """Calls a function after all calls, on the thread that ends the last one. The event loop may be closed by then."""
    remaining = list(calls)

    def await_next(_: object = None) -> None:
        while remaining:
            if not (call := remaining.pop()).done():
                return call.add_done_callback(await_next)
        function()

    await_next()


def _function_name(function: object) -> str:
    """Names a function without its arguments, which may be secret."""
    while isinstance(function, functools.partial):
        # `asyncio.to_thread` passes its function to `Context.run`.
        runs_in_context = isinstance(getattr(function.func, "__self__", None), contextvars.Context)
        function = function.args[0] if runs_in_context and function.args else function.func
    return str(getattr(function, "__qualname__", type(function).__qualname__))


class _LoopMethod:
    """Replaces a method of one loop."""

    def __init__(self, loop: Any, name: str) -> None:
        self._loop = loop
        self._name = name
        #: The wrapper of another library, if there is one.
        self._earlier = vars(loop).get(name)

    def _run(self, *arguments: Any, **keywords: Any) -> Any:
        if self._earlier is not None:
            return self._earlier(*arguments, **keywords)
        # Instrumentation can replace the method of the class at any time.
        return getattr(type(self._loop), self._name)(self._loop, *arguments, **keywords)


class _StartChild(_LoopMethod):
    """The caller gets the loop's own transport and protocol."""

    async def start(self, *arguments: Any, **keywords: Any) -> Any:
        """Starts a child process, and records it in the blocks of the calling context."""
        transport, protocol = await self._run(*arguments, **keywords)
        holds = entered_blocks().values()
        # A test of the program may have replaced the transport with a mock.
        if holds and isinstance(pid := transport.get_pid(), int):
            description = f"the child process {pid} ({self._program_name(arguments, keywords)})"
            child = BackgroundWork(description, functools.partial(_has_child_ended, pid, transport))
            for hold in holds:
                _record_child(hold.children, transport, child)
        return transport, protocol

    def _program_name(self, arguments: Sequence[Any], keywords: dict[str, Any]) -> str:
        # The arguments of a program and the text of a shell command may be secret.
        if self._name == "subprocess_shell":
            return "shell"
        return os.fsdecode(arguments[1] if len(arguments) > 1 else keywords["program"])


def _record_child(children: dict[Any, BackgroundWork], transport: Any, child: BackgroundWork) -> None:
    # A leader can start any number of children. The transports of uvloop allow no weak references.
    for earlier in children.copy():
        if earlier.get_returncode() is not None:
            children.pop(earlier, None)
    children[transport] = child


def _has_child_ended(pid: int, transport: asyncio.SubprocessTransport) -> bool:
    """Asks the kernel too, because the event loop may be blocked or closed. The loop still gets the exit status."""
    if transport.get_returncode() is not None:
        return True
    try:
        if hasattr(os, "waitid"):
            return os.waitid(os.P_PID, pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is not None
        # macOS has `waitid` only from Python 3.13 on. On Windows, signal 0 would be a Ctrl-C.
        if os.name == "posix":
            os.kill(pid, 0)
    except OSError as error:
        return isinstance(error, (ChildProcessError, ProcessLookupError))
    return False


class _RunInExecutor(_LoopMethod):
    """The caller gets the loop's own future."""

    def __call__(self, executor: Executor | None, func: Any, *args: Any) -> Any:
        holds = list(entered_blocks().values())
        # The loop must see a wrong function in order to refuse it.
        if not holds or not callable(func) or inspect.iscoroutinefunction(func):
            return self._run(executor, func, *args)
        if executor is not None:
            recorder = _RecordingExecutor(executor)
            future = self._run(recorder, func, *args)
            call = recorder.call
        else:
            # No public interface returns the default executor, and uvloop has no private one either.
            function = _RecordingFunction(func)
            future = self._run(None, function, *args)
            call = function.call
            # A function that was cancelled in the queue is never called.
            future.add_done_callback(lambda _: function.call.cancel())
        if call is not None:
            for hold in holds:
                _record_call(hold.executor_calls, call, future, func)
        return future


def _record_call(calls: dict[Any, Any], call: Future[Any], future: asyncio.Future[Any], function: object) -> None:
    calls[call] = future, function
    call.add_done_callback(lambda done: calls.pop(done, None))


class _RecordingExecutor:
    """Keeps the future of one call. The function stays as it is, because a process pool has to pickle it."""

    def __init__(self, executor: Executor) -> None:
        self._executor = executor
        self.call: Future[Any] | None = None

    def __getattr__(self, name: str) -> Any:
        return getattr(self._executor, name)

    def submit(self, function: Any, /, *arguments: Any, **keywords: Any) -> Future[Any]:
        self.call = self._executor.submit(function, *arguments, **keywords)
        return self.call


class _RecordingFunction:
    """Shows in `call` whether a function is queued, runs or has returned."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self.__wrapped__ = function
        self.call: Future[Any] = Future()

    def __reduce__(self) -> tuple[Any, ...]:
        # A default executor that runs its calls in other processes or interpreters gets the plain function.
        return functools.partial, (self.__wrapped__,)

    def __call__(self, *arguments: Any) -> Any:
        if not self.call.set_running_or_notify_cancel():
            return None
        try:
            return self.__wrapped__(*arguments)
        finally:
            self.call.set_result(None)
