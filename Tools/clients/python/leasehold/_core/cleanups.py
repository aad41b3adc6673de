"""Releases claims, and cancels acquires whose outcome is unknown."""

from __future__ import annotations

import math
from typing import Any

from .claim import Claim, Phase, end_reason
from .messages import Completed, Effect, Notice, encode_json
from .requests import MAX_SILENCE, Request, RequestTable, Result

#: For how many seconds a caller that shuts down waits for a release or cancel. The client goes on trying afterwards.
PATIENCE = 1.0
#: The range of seconds for which a release or cancel is retried. Its claim expires without it.
_CLEANUP_SECONDS = (10.0, 60.0)


class Cleanups:
    """The releases and cancels of one client."""

    def __init__(self, requests: RequestTable, effects: list[Effect]) -> None:
        #: How many have not ended.
        self.count = 0
        #: When the newest has had its time. So the steps of a shutdown do not each wait for the same request.
        self.awaited_until = -math.inf
        self._requests = requests
        self._effects = effects

    def cancel(self, acquire: Request, name: str, ttl: float, now: float, claim: Claim | None = None) -> None:
        """Ends the claim of an acquire whose outcome is unknown, or prevents it if the acquire arrives later."""
        body = {"name": name, "request": self._requests.request_id(acquire)}
        self._send("cancel", body, acquire.cluster, ttl, claim, acquire, now)

    def release(self, claim: Claim, now: float) -> None:
        """Releases a claim or leaves its queue, if the cluster has accepted it."""
        if claim.id is not None:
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
            if acquire is not None:
                # With an earlier release of the number, the cluster could forget the acquire before the cancel.
                self._requests.release_number(acquire)
            if result.error is not None and end_reason(result.error) is None:
                self._effects.append(
                    Notice(f"the claim on {body['name']} may stay until its TTL has passed: {result.error}")
                )
            if claim is not None and claim.cleanup is request:
                if claim.phase is Phase.CLOSED:
                    claim.revealed_loss = self._revealed_loss(claim, request, result, now)
                self._effects.extend(Completed(ticket, claim.revealed_loss) for ticket in claim.close_tickets)
                claim.cleanup, claim.close_tickets = None, []

        shortest, longest = _CLEANUP_SECONDS
        request = self._requests.submit(
            Request(
                "POST",
                path,
                encode_json(body),
                now + min(longest, max(shortest, 2 * ttl)),
                handle_result,
                is_change=True,
                is_repeatable=True,
                cluster=cluster,
                silence=min(MAX_SILENCE, ttl / 10),
                lane="cleanups",
            )
        )
        self.count += 1
        self.awaited_until = now + PATIENCE
        if claim is not None:
            claim.cleanup = request

    @staticmethod
    def _revealed_loss(claim: Claim, release: Request, result: Result, now: float) -> str | None:
        if claim.tenure is None:
            return None
        if result.error is not None:
            reason = end_reason(result.error)
        else:
            reason = None if result.value.get("released") else result.value.get("reason")
        if reason == "released" and release.has_unresolved_attempt:
            return None
        # The block has ended in time. That the lease expired during a slow release takes nothing from its work.
        if reason in ("expired", "claim_unknown") and now >= claim.tenure.valid_until:
            return None
        return reason
