"""Reads and writes the record of a lease."""

from __future__ import annotations

import functools
from dataclasses import dataclass
from typing import Any, Callable

from .claim import Claim, RecordState, end_reason
from .errors import LeaseholdError
from .messages import Completed, Effect, Response, encode_json, encode_value, path_with_query
from .requests import Request, RequestTable, Result
from .tenure import Ending, Tenure

#: How often the only holder of a lease writes its record if the version has changed.
_SAVE_ATTEMPTS = 3


def parse_record(response: Response) -> tuple[bytes, int]:
    """Returns the content and the version of a record."""
    # Unlike JSON, a record does not show that a broken connection has cut it off.
    if "content-length" not in response.fields and "chunked" not in response.fields["transfer-encoding"].lower():
        raise ValueError("no length")
    # A proxy that compresses responses marks their tags as weak.
    return response.body, int(response.fields["etag"].removeprefix("W/").strip('"'))


def write_fields(version: int | str | None) -> dict[str, str]:
    """Returns the fields of a write that replaces this version, or creates the record."""
    condition = {"If-Match": f'"{version}"'} if version else {"If-None-Match": "*"}
    return {**condition, "Content-Type": "application/octet-stream"}


def read_record(
    requests: RequestTable, claim: Claim, deadline: float, on_result: Callable[[Result, float], None]
) -> Request:
    """Reads the record of a claim's lease. The value of the result is a `RecordState`."""

    def parse(response: Response) -> RecordState:
        content, version = parse_record(response)
        return RecordState(content, str(version))

    def handle_result(result: Result, now: float) -> None:
        is_missing = result.error is not None and result.error.code == "not_found"
        on_result(Result(RecordState(), None, result.started_at) if is_missing else result, now)

    return requests.submit(
        Request(
            "GET",
            path_with_query("record", name=claim.options.name),
            None,
            deadline,
            handle_result,
            parse,
            cluster=claim.cluster,
            silence=claim.silence,
            allows_early_attempt=True,
        )
    )


@dataclass
class _Operation:
    claim: Claim
    tenure: Tenure
    ticket: Any
    deadline: float
    is_late_save: bool = False

    def ending(self, now: float) -> Ending | None:
        """Returns why it can no longer use the lease, or None."""
        return self.tenure.ending_for_renewals(now) if self.is_late_save else self.tenure.ending_for_work(now)

    def next_deadline(self, now: float) -> float:
        """A request whose turn comes after the end of the tenure is never sent."""
        return now if self.ending(now) else self.deadline


class HolderOperations:
    """What a holder does under its claim. Updates, saves and reads take turns, so that none overtakes another."""

    def __init__(
        self,
        requests: RequestTable,
        handle_end: Callable[[Claim, LeaseholdError, float, float], None],
        effects: list[Effect],
    ) -> None:
        self._requests = requests
        self._handle_end = handle_end
        self._effects = effects

    def update(self, claim: Claim, tenure: Tenure, value: bytes, ticket: Any, now: float) -> None:
        """Changes the value of the lease."""

        def send(now: float) -> None:
            operation = _Operation(claim, tenure, ticket, now + claim.options.timeout)
            finish = functools.partial(self._finish, operation)
            request = self._post(claim, "update", encode_value(value), operation.next_deadline(now), finish)
            # The cluster orders updates only within one instance.
            request.instance = claim.last_update.instance if claim.last_update else None
            claim.operation_request = claim.last_update = request

        self._enqueue(claim, send, now)

    def save(
        self, claim: Claim, tenure: Tenure, content: bytes, ticket: Any, now: float, is_late: bool = False
    ) -> None:
        """Writes the record. It retries while the lease is valid, for one TTL at most.

        `is_late` is the result of `Tenure.take_late_save`.
        """
        operation = _Operation(claim, tenure, ticket, now + claim.options.ttl, is_late)
        self._enqueue(claim, functools.partial(self._write, operation, content, _SAVE_ATTEMPTS), now)

    def reload(self, claim: Claim, tenure: Tenure, ticket: Any, now: float) -> None:
        """Reads the record. The ticket is completed with its content."""

        def send(now: float) -> None:
            operation = _Operation(claim, tenure, ticket, now + claim.options.timeout)
            self._read(operation, lambda now: self._finish(operation, Result(tenure.record, None, now), now), now)

        self._enqueue(claim, send, now)

    def transfer(self, claim: Claim, successor: str, on_result: Callable[[Result, float], None], now: float) -> None:
        """Passes the lease to a waiting claim. The tenure must have ended before."""
        self._post(claim, "transfer", {"to": successor}, now + claim.options.timeout, on_result)

    def _post(
        self, claim: Claim, path: str, keys: dict[str, str], deadline: float, on_result: Callable[[Result, float], None]
    ) -> Request:
        body = encode_json({"name": claim.options.name, "claim": claim.id, **keys})
        return self._requests.submit(
            Request(
                "POST",
                path,
                body,
                deadline,
                on_result,
                is_change=True,
                cluster=claim.cluster,
                silence=claim.silence,
                allows_early_attempt=True,
            )
        )

    @staticmethod
    def _enqueue(claim: Claim, send: Callable[[float], None], now: float) -> None:
        claim.operations.append(send)
        if len(claim.operations) == 1:
            send(now)

    def _finish(self, operation: _Operation, result: Result, now: float) -> None:
        claim, tenure, error = operation.claim, operation.tenure, result.error
        claim.operation_request = None
        claim.has_late_save = False
        if error is not None and end_reason(error):
            self._handle_end(claim, error, result.started_at, now)
        if error is not None and (ending := operation.ending(now)):
            error = ending.error(tenure.name)
        self._effects.append(Completed(operation.ticket, result.value, error))
        claim.operations.popleft()
        if claim.operations:
            claim.operations[0](now)

    def _read(self, operation: _Operation, then: Callable[[float], None], now: float) -> None:
        def handle_result(result: Result, now: float) -> None:
            if result.error is not None:
                return self._finish(operation, result, now)
            operation.tenure.record, operation.tenure.record_version = result.value
            then(now)

        claim = operation.claim
        claim.operation_request = read_record(self._requests, claim, operation.next_deadline(now), handle_result)

    def _write(self, operation: _Operation, content: bytes, attempts_left: int, now: float) -> None:
        claim, tenure = operation.claim, operation.tenure
        claim.has_late_save = operation.is_late_save

        def handle_result(result: Result, now: float) -> None:
            error = result.error
            if error is None:
                tenure.record, tenure.record_version = content, result.value
            elif error.code == "version_mismatch" and claim.options.capacity == 1 and attempts_left > 1:
                # The only holder conflicts with its own earlier write, whose outcome was unknown.
                return self._read(operation, functools.partial(self._write, operation, content, attempts_left - 1), now)
            elif error.code == "version_mismatch":
                message = f"the record of {tenure.name} has changed; call reload(), and save again"
                result = result._replace(error=LeaseholdError(error.code, message, error.details))
            self._finish(operation, result, now)

        # The version keeps a delayed attempt from overwriting a later write.
        fields = {**write_fields(tenure.record_version), "Leasehold-Claim": tenure.claim_id}
        claim.operation_request = self._requests.submit(
            Request(
                "PUT",
                path_with_query("record", name=tenure.name),
                content,
                operation.next_deadline(now),
                handle_result,
                lambda response: str(int(response.json()["version"])),
                fields,
                is_change=True,
                cluster=claim.cluster,
                silence=claim.silence,
                allows_early_attempt=True,
            )
        )
