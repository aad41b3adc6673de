"""Finds the executor calls that a cancelled task has left running, so that the release can wait for them (rule 11).

asyncio forgets such a call as soon as its future is cancelled. So the first block on an event loop wraps that loop's
`run_in_executor`, which `asyncio.to_thread` uses too. Calls outside the context of a block pass through unchanged.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
from concurrent.futures import Executor, Future
from typing import Any, Callable, Sequence

from ._callers import entered_blocks
from ._core.hold import Hold


def watch_executor_calls() -> None:
    """Records the calls of the running event loop, if there is one, in `Hold.executor_calls`."""
    loop: Any = asyncio._get_running_loop()
    if loop is not None and not isinstance(loop.run_in_executor, _RunInExecutor):
        # A loop that is written in C may take no attributes.
        with contextlib.suppress(AttributeError, TypeError):
            loop.run_in_executor = _RunInExecutor(loop)


def abandoned_calls(hold: Hold) -> list[Future[Any]]:
    """Returns the calls that still run although their futures are cancelled. Queued ones will never start."""
    # asyncio passes a cancellation on only in the next iteration of its loop.
    return [
        call
        for call, future in hold.executor_calls.copy().items()
        if future.cancelled() and not call.cancel() and not call.done()
    ]


def call_when_done(calls: Sequence[Future[Any]], function: Callable[[], None]) -> None:
    """Calls a function after all calls, on the thread that ends the last one. The event loop may be closed by then."""
    remaining = list(calls)

    def await_next(_: object = None) -> None:
        while remaining:
            if not (call := remaining.pop()).done():
                return call.add_done_callback(await_next)
        function()

    await_next()


class _RunInExecutor:
    """Replaces the method of one loop. The caller gets the loop's own future."""

    def __init__(self, loop: Any) -> None:
        self._loop = loop
        #: The wrapper of another library, if there is one.
        self._earlier = vars(loop).get("run_in_executor")

    def _run(self, *arguments: Any) -> Any:
        if self._earlier is not None:
            return self._earlier(*arguments)
        # Instrumentation can replace the method of the class at any time.
        return type(self._loop).run_in_executor(self._loop, *arguments)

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
                _record(hold.executor_calls, call, future)
        return future


def _record(calls: dict[Any, Any], call: Future[Any], future: asyncio.Future[Any]) -> None:
    calls[call] = future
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
