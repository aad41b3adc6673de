"""Checks the arguments of the public functions, on the caller's thread and before any request."""
from __future__ import annotations

import collections.abc
import concurrent.futures
import contextlib
import functools
import inspect
import numbers
from typing import Any, TypeVar

Value = TypeVar("Value")

#: The longest duration in seconds, about 100 years.
_MAX_SECONDS = 3e9
#: What `contextmanager` and `asynccontextmanager` return.
_GENERATOR_CONTEXTS = (
    type(contextlib.contextmanager(lambda: None)()),  # type: ignore
    type(contextlib.asynccontextmanager(lambda: None)()))  # type: ignore
#: Results that compute their items on demand. The abstract classes include the generators of Cython.
_LAZY_TYPES = (collections.abc.Generator, collections.abc.AsyncGenerator, map, filter, zip, enumerate)


def check_text(text: Any, what: str) -> str:
    """Returns text that can be sent as UTF-8."""
    if not isinstance(text, str):
        raise TypeError(f"{what} must be str, not {type(text).__name__}")
    try:
        text.encode()
    except UnicodeEncodeError:
        raise ValueError(f"{what} is not valid Unicode: {text!r}") from None
    return text


def check_seconds(seconds: Any, what: str, may_be_zero: bool = False) -> float:
    """Returns a finite duration."""
    if isinstance(seconds, bool) or not isinstance(seconds, numbers.Real):
        raise TypeError(f"{what} must be a number of seconds, not {type(seconds).__name__}")
    value = float(seconds)
    if not 0 <= value <= _MAX_SECONDS or (value == 0 and not may_be_zero):
        lowest = "at least 0" if may_be_zero else "above 0"
        raise ValueError(f"{what} must be a finite number of seconds, {lowest}, not {seconds}")
    return value


def check_plain_function(function: Any, what: str) -> None:
    """Refuses a function whose call returns before its body has run."""
    if not callable(function):
        raise TypeError(f"{what} must be a function, not {type(function).__name__}")
    while isinstance(function, functools.partial):
        function = function.func
    for candidate in (function, type(function).__call__):
        if inspect.iscoroutinefunction(candidate):
            raise _deferred_error(what, "a coroutine")
        if inspect.isgeneratorfunction(candidate) or inspect.isasyncgenfunction(candidate):
            raise _deferred_error(what, "a generator")


def check_callback(function: Any, what: str, argument: str) -> None:
    """Refuses a function that would fail only when it is needed, or would do its work after the call."""
    check_plain_function(function, what)
    try:
        signature = inspect.signature(function, follow_wrapped=False)
    except (TypeError, ValueError):
        # Some native functions have no signature.
        return
    try:
        signature.bind(None)
    except TypeError:
        raise TypeError(f"{what} must take one argument, {argument}, but takes {signature}") from None


def refuse_deferred_result(result: Value, what: str) -> Value:
    """Refuses a result that does its work later. A lambda or another decorator can hide the kind of a function."""
    if inspect.iscoroutine(result):
        result.close()
    if inspect.isawaitable(result):
        raise _deferred_error(what, "a coroutine")
    if isinstance(result, _LAZY_TYPES + _GENERATOR_CONTEXTS) or type(result).__module__ == "itertools":
        raise _deferred_error(what, "a generator or a lazy iterator")
    return result


def refuse_unfinished_result(result: Value, what: str) -> Value:
    """Refuses a result whose work would outlast the lease, and cancels that work if possible."""
    # asyncio marks its futures and tasks with this attribute.
    if isinstance(result, concurrent.futures.Future) or hasattr(type(result), "_asyncio_future_blocking"):
        future: Any = result
        if future.done():
            return result
        future.cancel()
        raise TypeError(f"{what} returns a future, whose work would go on after the release; wait for its result")
    return refuse_deferred_result(result, what)


def _deferred_error(what: str, kind: str) -> TypeError:
    return TypeError(
        f"{what} returns {kind}, whose code would not run during the call; "
        "use a plain function that does all the work, for example with asyncio.run()")
