"""Renews many claims with few requests."""

from __future__ import annotations

import math
from typing import Callable, Optional

from .causes import Failure
from .claim import Claim, Status, parse_status
from .errors import LeaseholdError
from .messages import Response, encode_json
from .requests import MIN_SILENCE, Request, RequestTable, Result

#: The longest time in seconds for one renewal, unless its four attempts take longer. The next one follows.
RENEWAL_TIMEOUT = 10.0
#: The limits of one renewal. The body of a request has at most 64 KiB.
_MAX_CLAIMS = 1000
_MAX_BYTES = 60_000 - len('{"claims":[]}')

#: Receives the claims that still have the same ID. A status is None if the failure says nothing about its claim.
Handler = Callable[[list[tuple[Claim, Optional[Status]]], Result, float], None]


def renew_together(requests: RequestTable, claims: list[Claim], on_result: Handler, now: float) -> None:
    """Renews claims that hold or wait. The handler is called once for each request."""
    batch: dict[Claim, bytes] = {}
    size = 0
    for claim in claims:
        entry = encode_json({"name": claim.options.name, "claim": claim.id})
        if claim.renews_alone:
            _send(requests, {claim: entry}, on_result, now)
            continue
        if len(batch) == _MAX_CLAIMS or size + len(entry) > _MAX_BYTES:
            _send(requests, batch, on_result, now)
            batch, size = {}, 0
        batch[claim] = entry
        size += len(entry) + 1
    if batch:
        _send(requests, batch, on_result, now)


def _send(requests: RequestTable, batch: dict[Claim, bytes], on_result: Handler, now: float) -> None:
    sent = [(claim, claim.id) for claim in batch]

    def parse(response: Response) -> list[Status]:
        answers = response.json()["claims"]
        if len(answers) != len(sent):
            raise ValueError("other claims")
        return [parse_status(answer, claim.options.name, claim_id) for answer, (claim, claim_id) in zip(answers, sent)]

    def handle_result(result: Result, now: float) -> None:
        statuses = result.value or [None] * len(sent)
        if result.error is not None and result.error.code == "denied":
            # The refusal may concern only one of several claims.
            statuses = [Status(error=result.error)] if len(sent) == 1 else statuses
            for claim in batch:
                claim.renews_alone = True
        current = [(claim, status) for (claim, claim_id), status in zip(sent, statuses) if claim.id == claim_id]
        on_result(current, result, now)

    def handle_failure(endpoint: int, error: LeaseholdError, now: float) -> None:
        for claim in batch:
            if claim.tenure:
                claim.tenure.record_failure({endpoint: Failure(requests.endpoints[endpoint], error)}, now)

    valid_until = max(claim.tenure.valid_until if claim.tenure else math.inf for claim in batch)
    patience = max(MIN_SILENCE, min((valid_until - now) / 3, *(claim.patience for claim in batch)))
    requests.submit(
        Request(
            "POST",
            "renew-batch",
            b'{"claims":[%b]}' % b",".join(batch.values()),
            min(now + max(RENEWAL_TIMEOUT, 4 * patience), valid_until),
            handle_result,
            parse,
            cluster=sent[0][0].cluster,
            silence=min(claim.silence for claim in batch),
            patience=patience,
            ttl=min(claim.renewal_ttl for claim in batch),
            lane=None,
            on_failure=handle_failure,
        )
    )
