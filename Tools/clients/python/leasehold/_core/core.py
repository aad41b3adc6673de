"""The entry points of the core."""
from __future__ import annotations

import json
import math
from typing import Any, Callable, Sequence

from .claims import ClaimsByOwner, ClaimTable
from .errors import LeaseholdError
from .messages import Completed, Effect, Notice, Response, encode_json
from .records import HolderOperations, path_with_name
from .requests import MAX_SILENCE, Instance, Request, RequestTable, Result

#: Routes with POST that are safe to repeat, and need no request ID.
_REPEATABLE_ROUTES = ("renew", "check")
#: The TTL in seconds that the cancel of an acquire from `call` assumes.
_DEFAULT_TTL = 15.0


class Core:
    """The state of one client in one process.

    After any call of the core or its parts, the driver calls `handle_timers` and `take_effects`. It does so again at
    `next_timer`. Times are seconds on a clock that never stops.
    """

    def __init__(self, endpoints: Sequence[str], instance: Instance, claims_by_owner: ClaimsByOwner) -> None:
        self._effects: list[Effect] = []
        self.requests = RequestTable(endpoints, instance, self._effects)
        self.claims = ClaimTable(self.requests, claims_by_owner, self._effects)
        self.holder = HolderOperations(self.requests, self.claims.lose, self._effects)
        #: The acquires from `call` that are in flight, with their lease names, by ticket.
        self._acquire_calls: dict[Any, tuple[Request, str]] = {}

    @property
    def next_timer(self) -> float:
        """When `handle_timers` is due."""
        return min(self.requests.next_timer, self.claims.next_timer)

    @property
    def is_idle(self) -> bool:
        """Whether the core has no claim and no request."""
        return self.claims.is_empty and self.requests.next_timer == math.inf

    def take_effects(self) -> list[Effect]:
        """Returns what the driver must do, in order."""
        effects = self._effects[:]
        self._effects.clear()
        return effects

    def handle_timers(self, now: float) -> None:
        """Does what is due."""
        self.claims.handle_timers(now)
        cluster = self.requests.cluster
        if cluster.is_replaced(now) and not self.claims.holds_lease:
            old = cluster.id
            cluster.move()
            message = f"the cluster {cluster.id} has replaced {old}"
            self._effects.append(Notice(message))
            self.claims.leave_cluster(now)
            self.requests.fail_all(LeaseholdError("wrong_cluster", f"{message}; try again"), now)
        self.requests.handle_timers(now)

    def call(self, method: str, path: str, body: bytes | None, timeout: float, ticket: Any, now: float) -> None:
        """Sends any request of the JSON API. The ticket is completed with the response."""
        route = path.partition("?")[0]
        arguments = json.loads(body) if body and method == "POST" else {}
        name = arguments.get("name")
        deadline, silence = now + timeout, min(MAX_SILENCE, timeout / 4)

        def send(body: bytes | None, cluster: str | None) -> None:
            def handle_result(result: Result, now: float) -> None:
                self._acquire_calls.pop(ticket, None)
                if request.is_cancellable and result.error and result.error.code == "outcome_unknown":
                    self.claims.cancel(request, str(name), _DEFAULT_TTL, now)
                if result.error is None and result.value is None:
                    result = result._replace(error=LeaseholdError("usage", f"the response to {path} is no JSON object"))
                self._effects.append(Completed(ticket, result.value, result.error))

            request = self.requests.submit(Request(
                method, path, body, deadline, handle_result, _json_or_none if method == "GET" else Response.json,
                is_change=method != "GET" and route not in _REPEATABLE_ROUTES,
                is_cancellable=route == "acquire" and isinstance(name, str), cluster=cluster, silence=silence))
            if request.is_cancellable:
                self._acquire_calls[ticket] = request, str(name)

        if route in ("break", "revoke") and isinstance(name, str) and "claim" not in arguments:
            # Without the claim, a retry could end the next holder.
            self._find_only_holder(name, deadline, silence, ticket, lambda claim_id: send(
                encode_json({**arguments, "claim": claim_id}), self.requests.cluster.id))
        else:
            send(body, None)

    def abandon_call(self, ticket: Any, error: BaseException, now: float) -> None:
        """Fails and cancels an acquire from `call` whose caller no longer waits. Other requests go on."""
        if ticket in self._acquire_calls:
            request, name = self._acquire_calls.pop(ticket)
            self.requests.withdraw(request)
            if request.may_take_effect:
                self.claims.cancel(request, name, _DEFAULT_TTL, now)
            self._effects.append(Completed(ticket, error=error))

    def end_waits(self, error: BaseException, now: float) -> None:
        """Fails all acquires that have not been granted."""
        self.claims.end_waits(error, now)
        for ticket in list(self._acquire_calls):
            self.abandon_call(ticket, error, now)

    def _find_only_holder(
        self, name: str, deadline: float, silence: float, ticket: Any, then: Callable[[str], None]
    ) -> None:
        def handle_result(result: Result, now: float) -> None:
            error = result.error
            if error is None and len(result.value) == 1:
                return then(result.value[0])
            if error is None and result.value:
                error = LeaseholdError("usage", f"several claims hold {name}: choose one with 'claim'")
            elif error is None:
                error = LeaseholdError("claim_unknown", f"nobody holds {name}, so there is nothing to end")
            self._effects.append(Completed(ticket, error=error))

        self.requests.submit(Request(
            "GET", path_with_name("leases", name), None, deadline, handle_result,
            lambda response: [holder["claim"] for holder in response.json()["holders"]], silence=silence))


def _json_or_none(response: Response) -> dict[str, Any] | None:
    return response.json() if response.fields.get("content-type", "").startswith("application/json") else None
