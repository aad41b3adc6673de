"""Reads and writes the record of a lease."""

from __future__ import annotations

import functools
from typing import Any, Callable

from .claim import Claim, RecordState, end_reason, grace_end
from .errors import LeaseholdError
from .messages import Completed, Effect, Response, encode_json, encode_value, path_with_query
from .requests import Request, RequestTable, Result
from .tenure import Tenure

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
    requests: RequestTable, claim: Claim, now: float, on_result: Callable[[Result, float], None]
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
            path_with_query("records", name=claim.options.name),
            None,
            now + claim.options.timeout,
            handle_result,
            parse,
            cluster=claim.cluster,
            silence=claim.silence,
        )
    )


class HolderOperations:
    """What a holder does under its claim. Saves and reads take turns, because each save names the version before it."""

    def __init__(
        self, requests: RequestTable, lose: Callable[[Claim, str, float, float | None], None], effects: list[Effect]
    ) -> None:
        self._requests = requests
        self._lose = lose
        self._effects = effects

    def update(self, claim: Claim, tenure: Tenure, value: bytes, ticket: Any, now: float) -> None:
        """Changes the value of the lease."""

        def handle_result(result: Result, now: float) -> None:
            self._effects.append(Completed(ticket, error=self._error(claim, tenure, result, now)))

        body = encode_json({"name": tenure.name, "claim": tenure.claim_id, **encode_value(value)})
        self._requests.submit(
            Request(
                "POST",
                "update",
                body,
                now + claim.options.timeout,
                handle_result,
                is_change=True,
                cluster=claim.cluster,
                silence=claim.silence,
            )
        )

    def save(self, claim: Claim, tenure: Tenure, content: bytes, ticket: Any, now: float) -> None:
        """Writes the record."""
        self._enqueue(claim, functools.partial(self._write, claim, tenure, content, ticket, _SAVE_ATTEMPTS), now)

    def reload(self, claim: Claim, tenure: Tenure, ticket: Any, now: float) -> None:
        """Reads the record. The ticket is completed with its content."""
        self._enqueue(
            claim,
            lambda now: self._read(
                claim, tenure, ticket, lambda now: self._finish(claim, Completed(ticket, tenure.record), now), now
            ),
            now,
        )

    @staticmethod
    def _enqueue(claim: Claim, operation: Callable[[float], None], now: float) -> None:
        claim.record_operations.append(operation)
        if len(claim.record_operations) == 1:
            operation(now)

    def _finish(self, claim: Claim, completed: Completed, now: float) -> None:
        self._effects.append(completed)
        claim.record_operations.popleft()
        if claim.record_operations:
            claim.record_operations[0](now)

    def _read(self, claim: Claim, tenure: Tenure, ticket: Any, then: Callable[[float], None], now: float) -> None:
        def handle_result(result: Result, now: float) -> None:
            if result.error is not None:
                return self._finish(claim, Completed(ticket, error=result.error), now)
            tenure.record, tenure.record_version = result.value
            then(now)

        read_record(self._requests, claim, now, handle_result)

    def _write(self, claim: Claim, tenure: Tenure, content: bytes, ticket: Any, attempts_left: int, now: float) -> None:
        def handle_result(result: Result, now: float) -> None:
            error = result.error
            if error is None:
                tenure.record, tenure.record_version = content, result.value
            elif error.code == "version_mismatch" and claim.options.capacity == 1 and attempts_left > 1:
                # The only holder conflicts with its own earlier write, whose outcome was unknown.
                write_again = functools.partial(self._write, claim, tenure, content, ticket, attempts_left - 1)
                return self._read(claim, tenure, ticket, write_again, now)
            elif error.code == "version_mismatch":
                message = f"the record of {tenure.name} has changed; call reload(), and save again"
                result = result._replace(error=LeaseholdError(error.code, message, error.details))
            elif tenure.ending(now) and error.code == "unreachable":
                result = result._replace(error=tenure.finish(now).error(tenure.name))
            self._finish(claim, Completed(ticket, error=self._error(claim, tenure, result, now)), now)

        # The version keeps a delayed attempt from overwriting a later write.
        fields = {**write_fields(tenure.record_version), "Leasehold-Claim": tenure.claim_id}
        # A save whose turn comes after the end of the tenure is never sent.
        deadline = now if tenure.ending(now) else now + claim.options.timeout
        self._requests.submit(
            Request(
                "PUT",
                path_with_query("records", name=tenure.name),
                content,
                deadline,
                handle_result,
                lambda response: str(int(response.json()["version"])),
                fields,
                is_change=True,
                cluster=claim.cluster,
                silence=claim.silence,
            )
        )

    def _error(self, claim: Claim, tenure: Tenure, result: Result, now: float) -> LeaseholdError | None:
        reason = result.error and end_reason(result.error)
        if result.error is None or not reason:
            return result.error
        grace_until = grace_end(result.error, result.started_at)
        self._lose(claim, reason, now, grace_until)
        return tenure.lose(reason, now, grace_until).error(tenure.name)
