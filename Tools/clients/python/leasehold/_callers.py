"""Identifies the calling thread or task, so that no call waits for its own caller."""

from __future__ import annotations

import asyncio
import contextvars
import weakref
from typing import Any, Coroutine, TypeVar

from ._core.claim import Caller

Value = TypeVar("Value")

#: For each task of the client that runs work: the task that awaits it.
_parents: weakref.WeakKeyDictionary[asyncio.Task[Any], weakref.ref[asyncio.Task[Any]]] = weakref.WeakKeyDictionary()
#: The tasks whose blocks surround this code. Tasks that the work starts inherit them.
enclosing_tasks: contextvars.ContextVar[frozenset[Any]] = contextvars.ContextVar("leasehold", default=frozenset())


def current_task() -> asyncio.Task[Any]:
    """Returns the calling task."""
    task = asyncio.current_task()
    if task is None:
        raise RuntimeError("the client needs an asyncio task")
    return task


def start_child(coroutine: Coroutine[Any, Any, Value], name: str) -> asyncio.Task[Value]:
    """Starts a task whose end the calling task will await."""
    task = asyncio.create_task(coroutine, name=name)
    _parents[task] = weakref.ref(current_task())
    return task


def identify(thread: Any, task: asyncio.Task[Any] | None) -> Caller:
    """Describes a task on this thread, or the thread itself if it blocks."""
    # A block around `asyncio.run` cannot end before the tasks inside.
    event_loop = (thread, "event loop")
    if task is None:
        is_outside = asyncio._get_running_loop() is None
        return Caller(frozenset([thread, event_loop] if is_outside else [thread]), frozenset([thread]))
    needs, blocks = frozenset([task, thread]), list[Any]([event_loop])
    while task is not None:
        blocks.append(task)
        task = _parents[task]() if task in _parents else None
    return Caller(needs, frozenset(blocks))
