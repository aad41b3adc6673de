"""Releases claims, and cancels acquires whose outcome is unknown."""

from __future__ import annotations

import json
import math
import re
from typing import Any

from .claim import Claim, Phase, end_reason
from .messages import Completed, Effect, Notice, encode_json
from .requests import MAX_SILENCE, Request, RequestTable, Result

#: For how many seconds a caller that shuts down waits for a release or cancel. The client goes on trying afterwards.
PATIENCE = 1.0
#: The range of seconds for which a release or cancel is retried. Its claim expires without it.
_CLEANUP_SECONDS = (10.0, 60.0)
#: The most seconds for which the validity of a lease extends the release that records a success.
_MAX_SUCCESS_SECONDS = 300.0
#: The cluster keeps no more of the reason of a failure.
_MAX_REASON_LENGTH = 128


def success_seconds(claim: Claim, now: float) -> float:
    """Returns for how long to keep trying to record the success of a job (rule 31). Zero for other claims."""
    return min(claim.tenure.valid_until - now, _MAX_SUCCESS_SECONDS) if claim.tenure and claim.has_succeeded else 0.0


def _reason_fields(reason: str | None) -> dict[str, str]:
    """Returns the header for the reason of a failure. Any node and any proxy accepts its value."""
    value = re.sub("[^ -~]", "?", reason or "")[:_MAX_REASON_LENGTH].strip()
    return {"Leasehold-Failure-Reason": value} if value else {}


class Cleanups:
    """The releases and cancels of one client."""

    def __init__(self, requests: RequestTable, effects: list[Effect]) -> None:
        #: How many have not ended.
        self.count = 0
        #: When the newest has had its time. So the steps of a shutdown do not each wait for the same request.
        self.awaited_until = -math.inf
        #: When one has last ended a claim. `close` goes on while they do (rule 12).
        self.progress_at = -math.inf
        self._has_unsent = False
        self._requests = requests
        self._effects = effects

    def record_sending(self, now: float) -> None:
        """Counts the time of new cleanups from here, because creating thousands of them can use it all up."""
        if self._has_unsent:
            self._has_unsent = False
            self.awaited_until = now + PATIENCE

    def cancel(self, acquire: Request, name: str, ttl: float, now: float, claim: Claim | None = None) -> None:
        """Ends the claim of an acquire whose outcome is unknown, or prevents it if the acquire arrives later."""
        body = {"name": name, "request": acquire.id}
        if acquire.body and not (claim and claim.id):
            # The ID alone may name the claim of a copy of this process (rule 33).
            body["nonce"] = json.loads(acquire.body).get("nonce")
        self._send("cancel", body, acquire.cluster, ttl, claim, acquire, now)

    def release(self, claim: Claim, now: float) -> None:
        """Releases a claim or leaves its queue, if the cluster has accepted it."""
        if claim.unused_acquire and claim.id is not None:
            # The release of a grant would count as a failed attempt of the job.
            self.cancel(claim.unused_acquire, claim.options.name, claim.options.ttl, now, claim)
        elif claim.id is not None and not claim.is_transferring:
            body: dict[str, Any] = {"name": claim.options.name, "claim": claim.id}
            if claim.has_succeeded:
                body["succeeded"] = True
            self._send("release", body, claim.cluster, claim.options.ttl, claim, None, now)

    def _send(
        self,
        path: str,
        body: dict[str, Any],
        cluster: str | None,
        ttl: float,
        claim: Claim | None,
        acquire: Request | None,
        now: float,
    ) -> None:
        def handle_result(result: Result, now: float) -> None:
            self.count -= 1
            if result.error is None and (result.value.get("released") or result.value.get("cancelled")):
                self.progress_at = now
            if acquire is not None:
                # With an earlier release of the number, the cluster could forget the acquire before the cancel.
                self._requests.release_number(acquire)
            if claim is not None and "succeeded" in body:
                claim.is_success_recorded = self._is_released(request, result)
                claim.success_error = result.error
            elif result.error is not None and end_reason(result.error) is None:
                self._effects.append(
                    Notice(f"the claim on {body['name']} may stay until its TTL has passed: {result.error}")
                )
            if claim is not None and claim.cleanup is request:
                if claim.phase is Phase.CLOSED and not claim.has_succeeded:
                    claim.revealed_loss = self._revealed_loss(claim, request, result, now)
                self._effects.extend(Completed(ticket, claim.revealed_loss) for ticket in claim.close_tickets)
                claim.cleanup, claim.close_tickets = None, []

        shortest, longest = _CLEANUP_SECONDS
        seconds = max(min(longest, max(shortest, 2 * ttl)), success_seconds(claim, now) if claim else 0.0)
        request = self._requests.submit(
            Request(
                "POST",
                path,
                encode_json(body),
                now + seconds,
                handle_result,
                fields=_reason_fields(claim.failure_reason if claim else None),
                is_change=True,
                is_repeatable=True,
                cluster=cluster,
                silence=min(MAX_SILENCE, ttl / 10),
                allows_early_attempt=True,
                lane="cleanups",
            )
        )
        self.count += 1
        self._has_unsent = True
        self.awaited_until = now + PATIENCE
        if claim is not None:
            claim.cleanup = request

    @staticmethod
    def _reason(result: Result) -> str | None:
        return result.value.get("reason") if result.error is None else end_reason(result.error)

    def _is_released(self, release: Request, result: Result) -> bool:
        """Whether an attempt of this request has ended the claim."""
        if result.error is None and result.value.get("released"):
            return True
        return self._reason(result) == "released" and release.has_unresolved_attempt

    def _revealed_loss(self, claim: Claim, release: Request, result: Result, now: float) -> str | None:
        if claim.tenure is None or claim.tenure.is_transferred or self._is_released(release, result):
            return None
        reason = self._reason(result)
        # The block has ended in time. That the lease expired during a slow release takes nothing from its work.
        if reason in ("expired", "claim_unknown") and now >= claim.tenure.valid_until:
            return None
        return reason
