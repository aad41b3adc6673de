"""What passes between the core and its driver."""
from __future__ import annotations

import json
from dataclasses import dataclass
from typing import Any, NamedTuple, Union

from .errors import LeaseholdError


@dataclass(eq=False)
class Attempt:
    """Effect: send one HTTP request, and report its response or its failure to the core."""

    #: The index of the endpoint.
    endpoint: int
    method: str
    #: The part after `/leasehold/v1/`, percent-encoded.
    path: str
    fields: dict[str, str]
    body: bytes | None
    #: A time before the first byte is sent. The validity of a lease counts from here.
    started_at: float
    #: True after silence: what has cut one connection may have cut the idle ones too.
    needs_new_connection: bool = False
    #: The driver sets this before it sends the first byte.
    is_sent: bool = False
    #: The core sets this when it gives up. The driver must not begin to send afterwards.
    is_aborted: bool = False


class Abort(NamedTuple):
    """Effect: close the connection of an attempt."""

    attempt: Attempt


class Completed(NamedTuple):
    """Effect: wake a caller. The ticket is the driver's own object."""

    ticket: Any
    value: Any = None
    error: BaseException | None = None


class Lost(NamedTuple):
    """Effect: report the loss of a lease, once. The context is the driver's own object from the claim."""

    context: Any
    error: LeaseholdError


class Notice(NamedTuple):
    """Effect: log a warning."""

    text: str


Effect = Union[Attempt, Abort, Completed, Lost, Notice]


class Response(NamedTuple):
    """An HTTP response. The names of its fields are in lower case."""

    status: int
    fields: dict[str, str]
    body: bytes

    def json(self) -> dict[str, Any]:
        """Returns the body. Raises `ValueError` unless it is a JSON object."""
        answer = json.loads(self.body)
        if not isinstance(answer, dict):
            raise ValueError("not an object")
        return answer


def encode_json(body: Any) -> bytes:
    """Encodes the body of a request."""
    return json.dumps(body, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()


def format_duration(seconds: float) -> str:
    """Formats a duration for the JSON API. A positive one never becomes zero."""
    return f"{max(1, round(seconds * 1000)) if seconds > 0 else 0}ms"
