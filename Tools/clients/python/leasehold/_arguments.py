"""Checks the arguments of the public functions, on the caller's thread and before any request."""

from __future__ import annotations

import collections.abc
import concurrent.futures
import contextlib
import functools
import inspect
import numbers
import re
from typing import Any, TypeVar

from ._core.errors import LeaseholdError

Value = TypeVar("Value")

_MAX_VALUE_BYTES = 4096
#: The longest duration in seconds, about 100 years.
_MAX_SECONDS = 3e9
#: What `contextmanager` and `asynccontextmanager` return.
_GENERATOR_CONTEXTS = (contextlib._GeneratorContextManager, contextlib._AsyncGeneratorContextManager)
#: Results that compute their items on demand. The abstract classes include the generators of Cython.
_LAZY_TYPES = (collections.abc.Generator, collections.abc.AsyncGenerator, map, filter, zip, enumerate)


class WrongFunctionError(TypeError):
    """The work is the wrong kind of function. No retry changes that."""


def check_text(text: Any, what: str) -> str:
    """Returns text that can be sent as UTF-8."""
    if not isinstance(text, str):
        raise TypeError(f"{what} must be str, not {type(text).__name__}")
    try:
        text.encode()
    except UnicodeEncodeError:
        raise ValueError(f"{what} is not valid Unicode: {text!r}") from None
    return text


def check_claim(claim: Any) -> str:
    """Returns a claim ID."""
    if isinstance(claim, (int, str)) and re.fullmatch("[0-9]+", str(claim)):
        raise TypeError(f"claim must be a claim ID such as 'c173', but {claim!r} is a fencing token")
    if not _is_claim(text := check_text(claim, "claim_id")):
        raise ValueError(f"claim must be a claim ID such as 'c173', not {claim!r}")
    return text


def check_token(token: Any) -> int:
    """Returns a fencing token."""
    if _is_claim(token):
        raise TypeError(f"token must be a fencing token such as 173, but {token!r} is a claim ID")
    return check_integer(token, "token")


def _is_claim(value: Any) -> bool:
    return isinstance(value, str) and re.fullmatch("c[0-9]{1,20}", value) is not None


def check_bytes(content: Any, what: str) -> bytes:
    """Returns bytes, or text as UTF-8."""
    if not isinstance(content, (str, bytes)):
        raise TypeError(f"{what} must be str or bytes, not {type(content).__name__}")
    return content if isinstance(content, bytes) else check_text(content, what).encode()


def check_value(value: Any) -> bytes:
    """Returns the value of a lease. Its length is checked here, because a registration sends it later."""
    data = check_bytes(value, "value")
    if len(data) > _MAX_VALUE_BYTES:
        raise LeaseholdError("too_large", f"a value has at most {_MAX_VALUE_BYTES} bytes, not {len(data)}")
    return data


def check_integer(number: Any, what: str, highest: int = 2**64 - 1) -> int:
    """Returns a positive integer."""
    if isinstance(number, bool) or not isinstance(number, int):
        raise TypeError(f"{what} must be int, not {type(number).__name__}")
    if not 1 <= number <= highest:
        raise ValueError(f"{what} must be from 1 to {highest}, not {number}")
    return number


def check_seconds(seconds: Any, what: str, may_be_zero: bool = False) -> float:
    """Returns a finite duration."""
    if isinstance(seconds, bool) or not isinstance(seconds, numbers.Real):
        raise TypeError(f"{what} must be a number of seconds, not {type(seconds).__name__}")
    value = float(seconds)
    if not 0 <= value <= _MAX_SECONDS or (value == 0 and not may_be_zero):
        lowest = "at least 0" if may_be_zero else "above 0"
        raise ValueError(f"{what} must be a finite number of seconds, {lowest}, not {seconds}")
    return value


def is_coroutine_function(function: Any) -> bool:
    """Whether a call returns a coroutine, as far as that is visible."""
    while isinstance(function, functools.partial):
        function = function.func
    return inspect.iscoroutinefunction(function) or inspect.iscoroutinefunction(type(function).__call__)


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
    _check_signature(function, what, argument)


def check_async_callback(function: Any, what: str, argument: str) -> None:
    """Refuses a function that would fail only when it is needed. A lambda can hide a coroutine, so it is accepted."""
    if not is_coroutine_function(function):
        check_plain_function(function, what)
    _check_signature(function, what, argument)


def check_awaitable(result: Value, what: str) -> Value:
    """Refuses the result of a plain function, which has blocked the event loop."""
    if not inspect.isawaitable(result):
        raise WrongFunctionError(f"{what} must be defined with `async def`; Client takes plain functions")
    return result


def _check_signature(function: Any, what: str, argument: str) -> None:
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
        raise WrongFunctionError(
            f"{what} returns a future, whose work would go on after the release; wait for its result"
        )
    return refuse_deferred_result(result, what)


def _deferred_error(what: str, kind: str) -> TypeError:
    return WrongFunctionError(
        f"{what} returns {kind}, whose code would not run during the call; "
        "use a function that does all the work before it returns. AsyncClient awaits coroutines"
    )
