"""What passes between the core and its driver."""

from __future__ import annotations

import base64
import json
import urllib.parse
from dataclasses import dataclass, field
from typing import Any, Callable, NamedTuple, Union

from .addresses import Address, Origin
from .errors import LeaseholdError, LeaseLostError

#: What the parser of a response raises if a key is missing or has the wrong type.
PARSE_ERRORS = (ValueError, LookupError, TypeError, AttributeError, OverflowError, RecursionError)
_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"))


@dataclass(eq=False)
class Attempt:
    """Effect: send one HTTP request, and report its response or its failure to the core."""

    #: The index in `RequestTable.endpoints`.
    endpoint: int
    method: str
    #: The part after `/leasehold/v1/`, percent-encoded.
    path: str
    fields: dict[str, str]
    body: bytes | None
    #: A time before the first byte is sent. The validity of a lease counts from here.
    started_at: float
    #: Whether the driver first closes the idle connections of the pool, and moves on to another address.
    #: What has cut one connection may have cut those too.
    needs_new_connection: bool = False
    #: The driver sets this before it sends the first byte.
    is_sent: bool = False
    #: The core sets this when it gives up. The driver must not begin to send afterwards.
    is_aborted: bool = False
    #: Receives the parts of an event stream, or the failure. None for the attempt of a request.
    receiver: Callable[[Attempt, Response | LeaseholdError, float], None] | None = None
    #: The core sets this while the consumer of a stream is behind. The driver then reads nothing.
    is_paused: bool = False
    #: One of `Lookup.addresses`. The driver opens a connection to it, and closes that afterwards.
    address: Address | None = None
    #: The driver sets this before it reports a response.
    origin: Origin | None = None


@dataclass(eq=False)
class Lookup(Attempt):
    """Effect: resolve the name of an endpoint, and send nothing. The driver reports an empty response or a failure."""

    #: The driver sets this.
    addresses: list[Address] = field(default_factory=list)


class Abort(NamedTuple):
    """Effect: close the connection of an attempt."""

    attempt: Attempt


class Completed(NamedTuple):
    """Effect: wake a caller. The ticket is the driver's own object.

    A part of the core passes a function as its ticket. The core calls it with the value, the error and the time.
    """

    ticket: Any
    value: Any = None
    error: BaseException | None = None


class Lost(NamedTuple):
    """Effect: report the loss of a lease, once. The context is that of the claim."""

    context: Any
    error: LeaseLostError


class LossPolicyDue(NamedTuple):
    """Effect: apply the loss policy of an activity, unless that has happened before."""

    activity: Any
    error: LeaseLostError


class Changed(NamedTuple):
    """Effect: wake the listeners of an activity."""

    activity: Any


class Notice(NamedTuple):
    """Effect: log a warning."""

    text: str


Effect = Union[Attempt, Abort, Completed, Lost, LossPolicyDue, Changed, Notice]


class Response(NamedTuple):
    """An HTTP response. The names of its fields are in lower case."""

    status: int
    fields: dict[str, str]
    body: bytes
    #: Whether this is a part of an event stream that continues.
    is_partial: bool = False

    def json(self) -> dict[str, Any]:
        """Returns the body. Raises `ValueError` unless it is a JSON object."""
        answer = json.loads(self.body)
        if not isinstance(answer, dict):
            raise ValueError("not an object")
        return answer


def encode_json(body: Any) -> bytes:
    """Encodes the body of a request."""
    return _ENCODER.encode(body).encode()


def encode_value(value: bytes) -> dict[str, str]:
    """Returns the key for the value of a lease."""
    try:
        return {"value": value.decode()}
    except UnicodeDecodeError:
        return {"value_base64": base64.b64encode(value).decode()}


def decode_bytes(answer: dict[str, Any], key: str) -> bytes:
    """Reads a value or a record, which is text or Base64. A missing one is empty."""
    text = answer.get(key)
    if text is not None:
        return str.encode(text)
    encoded = answer.get(f"{key}_base64")
    return base64.b64decode(encoded) if encoded else b""


def path_with_query(route: str, **parameters: object) -> str:
    """Puts parameters into the query, unless they are None. In a path, proxies merge slashes and resolve dots."""
    given = {key: value for key, value in parameters.items() if value is not None}
    return f"{route}?{urllib.parse.urlencode(given, quote_via=urllib.parse.quote)}"


def format_duration(seconds: float) -> str:
    """Formats a duration for the JSON API. A positive one never becomes zero."""
    return f"{max(1, round(seconds * 1000)) if seconds > 0 else 0}ms"
