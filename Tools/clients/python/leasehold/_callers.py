"""Identifies the calling thread or task, so that no call waits for its own caller."""

from __future__ import annotations

import asyncio
import contextvars
import sys
import weakref
from types import FrameType
from typing import Any, Coroutine, TypeVar

from ._core.claim import Caller
from ._core.hold import Hold

Value = TypeVar("Value")

#: For each task of the client that runs work: the task that awaits it.
_parents: weakref.WeakKeyDictionary[asyncio.Task[Any], weakref.ref[asyncio.Task[Any]]] = weakref.WeakKeyDictionary()
#: The blocks that this code has entered. Tasks that the work starts inherit them. A block can end in another context,
#: so its end does not change this variable.
_entered: contextvars.ContextVar[tuple[weakref.ref[Hold], ...]] = contextvars.ContextVar("leasehold", default=())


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


def entered_blocks() -> dict[weakref.ref[Hold], Hold]:
    """Returns the running blocks of this context, by their marks. Another thread or task may have entered them."""
    return {mark: one for mark in _entered.get() if (one := mark()) and not one.has_ended and not one.outlives_block}


def _is_inside(hold: Hold) -> bool:
    """Whether the calling code is inside a block of its context. A pool thread can have one context for all tasks."""
    reference = hold.reference
    block = reference and reference()
    if block is None or block._entry is None:
        return block is not None
    entry, instruction = block._entry
    frame: FrameType | None = sys._getframe()
    while frame is not None and frame is not entry:
        frame = frame.f_back
    # The loop of a worker can call `__enter__` and later tasks from one frame, but it does so from one instruction.
    return frame is not None and frame.f_lasti != instruction


def identify(thread: Any, task: asyncio.Task[Any] | None, hold: Hold | None = None) -> Caller:
    """Describes a task on this thread, or the thread itself if it blocks. With `hold`, it enters that block."""
    outer, own = entered_blocks(), None
    if hold is not None:
        own, names = weakref.ref(hold), set(hold.names)
        _entered.set((*outer, own))
        outer = {mark: one for mark, one in outer.items() if not names.isdisjoint(one.names)}
    # A block around `asyncio.run` cannot end before the tasks inside.
    event_loop = (thread, "event loop")
    if task is None:
        needs, blocks = [thread] if asyncio._get_running_loop() else [thread, event_loop], [thread]
    else:
        needs, blocks = [task, thread], [event_loop]
    while task is not None:
        blocks.append(task)
        task = _parents[task]() if task in _parents else None
    return Caller(
        frozenset(needs), frozenset(blocks), own, frozenset(mark for mark in outer if _is_inside(outer[mark]))
    )
