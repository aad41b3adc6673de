"""Requests that need no claim: reads, writes of records, and any request of the JSON API."""

from __future__ import annotations

import dataclasses
import json
from typing import Any, Callable, Generic, TypeVar

from .cleanups import Cleanups
from .errors import LeaseholdError
from .instances import random_id
from .messages import Completed, Effect, Response, encode_json, format_duration, path_with_query
from .records import parse_record, write_fields
from .requests import MAX_SILENCE, Request, RequestTable, Result
from .results import Holder, LeaseStatus, Record, parse_holder, parse_lease, parse_listed_record

Value = TypeVar("Value")

#: Routes with POST that are safe to repeat, and need no request ID.
_REPEATABLE_ROUTES = ("renew", "renew-batch", "check")
#: Routes that a node answers at once. Others may wait, or list many leases.
_PROMPT_ROUTES = ("lease", "members", "check", "record")
#: The TTL in seconds that the cancel of an acquire from `call` assumes.
_DEFAULT_TTL = 15.0
#: The most pages of one read. Each has the whole timeout.
_MAX_PAGES = 10_000


@dataclasses.dataclass(frozen=True)
class Call(Generic[Value]):
    """A request, and how to read its responses."""

    method: str
    path: str
    #: Converts one response.
    parse: Callable[[Response], Any]
    #: Makes the result from the converted responses.
    combine: Callable[[list[Any]], Value]
    body: bytes | None = None
    fields: dict[str, str] = dataclasses.field(default_factory=dict)
    #: Whether `parse` returns a page and the key `next`.
    has_pages: bool = False
    #: Whether `not_found` is the result None.
    is_optional: bool = False


def get(name: str) -> Call[LeaseStatus]:
    """Reads a lease with all its holders."""

    def combine(pages: list[LeaseStatus]) -> LeaseStatus:
        return dataclasses.replace(pages[0], holders=tuple(holder for page in pages for holder in page.holders))

    return _read_pages(path_with_query("lease", name=name), parse_lease, combine)


def list_leases(prefix: str) -> Call[list[LeaseStatus]]:
    """Reads the held leases."""
    return _read_list(path_with_query("leases", prefix=prefix), "leases", parse_lease)


def members(service: str) -> Call[list[Holder]]:
    """Reads the members of a service."""
    return _read_list(path_with_query("members", name=service), "members", parse_holder)


def check(name: str, token: int) -> Call[None]:
    """Fails unless a token belongs to a current holder."""

    def parse(response: Response) -> None:
        if response.json()["current"] is not True:
            raise ValueError("expected a confirmation")

    body = encode_json({"name": name, "token": str(token)})
    return Call("POST", "check", parse, _only, body)


def list_records(prefix: str) -> Call[list[Record]]:
    """Reads records with their content."""
    return _read_list(path_with_query("records", prefix=prefix, content="true"), "records", parse_listed_record)


def get_record(name: str) -> Call[Record | None]:
    """Reads a record."""
    path = path_with_query("record", name=name)
    return Call("GET", path, lambda response: Record(name, *parse_record(response)), _only, is_optional=True)


def put_record(name: str, content: bytes, version: int | None, ttl: float | None) -> Call[int]:
    """Writes a record without a claim."""
    path = path_with_query("record", name=name, ttl=None if ttl is None else format_duration(ttl))
    return Call("PUT", path, lambda response: int(response.json()["version"]), _only, content, write_fields(version))


def delete_record(name: str, version: int) -> Call[None]:
    """Deletes a record without a claim."""
    fields = {"If-Match": f'"{version}"'}
    return Call("DELETE", path_with_query("record", name=name), Response.json, lambda _: None, fields=fields)


def any_request(method: str, path: str, body: bytes | None) -> Call[dict[str, Any]]:
    """Any request whose response is one JSON object."""

    def parse(response: Response) -> dict[str, Any] | None:
        is_json = method != "GET" or response.fields.get("content-type", "").startswith("application/json")
        return response.json() if is_json else None

    def combine(answers: list[dict[str, Any] | None]) -> dict[str, Any]:
        if answers[0] is None:
            raise LeaseholdError("usage", f"the response to {path} is no JSON object")
        return answers[0]

    return Call(method, path, parse, combine, body)


def _only(answers: list[Value]) -> Value:
    return answers[0]


def _read_pages(
    path: str, parse: Callable[[dict[str, Any]], Any], combine: Callable[[list[Any]], Value]
) -> Call[Value]:
    def parse_page(response: Response) -> tuple[Any, str | None]:
        answer = response.json()
        # The conversion refuses what cannot be sent back.
        return parse(answer), None if answer["next"] is None else str.encode(answer["next"]).decode()

    return Call("GET", path, parse_page, combine, has_pages=True)


def _read_list(path: str, key: str, parse: Callable[[dict[str, Any]], Value]) -> Call[list[Value]]:
    def parse_items(answer: dict[str, Any]) -> Any:
        # Each result replaces its JSON object at once, so that fewer live objects trigger fewer garbage collections.
        items = answer[key]
        for index, item in enumerate(items):
            items[index] = parse(item)
        return items

    return _read_pages(path, parse_items, lambda pages: [item for page in pages for item in page])


class CallTable:
    """The calls of one client that have not ended."""

    def __init__(self, requests: RequestTable, cleanups: Cleanups, effects: list[Effect]) -> None:
        self._requests = requests
        self._cleanups = cleanups
        self._effects = effects
        self._request_by_ticket: dict[Any, Request] = {}

    def start(self, call: Call[Any], timeout: float, ticket: Any, now: float) -> None:
        """Begins a call. The ticket is completed with the argument for `combine`, which the caller's thread runs."""
        arguments = json.loads(call.body) if call.body and call.method == "POST" else {}
        name = arguments.get("name")
        if call.path == "acquire" and arguments:
            call = dataclasses.replace(call, body=encode_json({"nonce": str(random_id()), **arguments}))
        if call.path != "revoke" or not isinstance(name, str) or "claim" in arguments:
            return self._send(call, call.path, [], timeout, ticket, now)

        # Without the claim, a retry could end the next holder.
        def handle_holders(result: Result, now: float) -> None:
            error = result.error
            if error is None and len(result.value) == 1:
                body = encode_json({**arguments, "claim": result.value[0]})
                return self._send(dataclasses.replace(call, body=body), call.path, [], timeout, ticket, now, True)
            if error is None and result.value:
                error = LeaseholdError("usage", f"several claims hold {name}: choose one with 'claim'")
            elif error is None:
                error = LeaseholdError("not_found", f"nobody holds {name}, so there is nothing to end")
            self._complete(Completed(ticket, error=error))

        self._request_by_ticket[ticket] = self._requests.submit(
            Request(
                "GET",
                path_with_query("lease", name=name),
                None,
                now + timeout,
                handle_holders,
                lambda response: [holder["claim"] for holder in response.json()["holders"]],
                silence=min(MAX_SILENCE, timeout / 4),
            )
        )

    def abandon(self, ticket: Any, now: float) -> None:
        """Ends a call whose caller no longer waits. An acquire is cancelled."""
        if ticket in self._request_by_ticket:
            self._requests.fail(self._request_by_ticket[ticket], LeaseholdError("stopped", "it was given up"), now)

    def fail_all(self, error: LeaseholdError, now: float) -> None:
        """Ends all calls."""
        for request in list(self._request_by_ticket.values()):
            self._requests.fail(request, error, now)

    def handle_exit(self, now: float) -> None:
        """Cancels the acquires, because the process ends."""
        for ticket, request in list(self._request_by_ticket.items()):
            if request.is_cancellable:
                # This ends a thread without a traceback.
                self._complete(Completed(ticket, error=SystemExit()))
                self._requests.fail(request, LeaseholdError("stopped", "the process is ending"), now)

    def _complete(self, completed: Completed) -> None:
        if self._request_by_ticket.pop(completed.ticket, None):
            self._effects.append(completed)

    def _send(
        self,
        call: Call[Any],
        path: str,
        pages: list[Any],
        timeout: float,
        ticket: Any,
        now: float,
        is_continued: bool = False,
    ) -> None:
        route = call.path.partition("?")[0]
        name = json.loads(call.body).get("name") if call.body and route == "acquire" else None

        def handle_result(result: Result, now: float) -> None:
            error = result.error
            if error is not None and error.code == "outcome_unknown" and request.is_cancellable:
                self._cleanups.cancel(request, str(name), _DEFAULT_TTL, now)
            if error is not None and not (call.is_optional and error.code == "not_found"):
                return self._complete(Completed(ticket, error=error))
            page, after = result.value if call.has_pages else (result.value, None)
            pages.append(page)
            if after is None:
                self._complete(Completed(ticket, pages))
            elif len(pages) == _MAX_PAGES:
                error = LeaseholdError("client_limit_reached", f"{route} has too many pages; use a longer prefix")
                self._complete(Completed(ticket, error=error))
            else:
                next_path = f"{call.path}&{path_with_query('', after=after)[1:]}"
                self._send(call, next_path, pages, timeout, ticket, now, True)

        request = self._request_by_ticket[ticket] = self._requests.submit(
            Request(
                call.method,
                path,
                call.body,
                now + timeout,
                handle_result,
                call.parse,
                call.fields,
                is_change=call.method != "GET" and route not in _REPEATABLE_ROUTES,
                is_cancellable=isinstance(name, str),
                cluster=self._requests.cluster.id if is_continued else None,
                silence=min(MAX_SILENCE, timeout / 4),
                allows_early_attempt=route in _PROMPT_ROUTES,
            )
        )
