"""Acquires, waits for, renews and releases leases."""
from __future__ import annotations

import math
from typing import Any, Dict, List, Tuple

from .claim import Claim, Phase, Record, Status, end_reason, grace_end, parse_status
from .errors import HeldError, LeaseholdError, LeaseLostError
from .messages import Completed, Effect, Lost, Notice, Response, encode_json, format_duration
from .records import read_record
from .requests import MAX_SILENCE, TRANSIENT_CODES, Request, RequestTable, Result
from .tenure import Tenure

#: The limits of one renewal. The body of a request has at most 64 KiB.
_RENEWAL_CLAIMS = 1000
_RENEWAL_BYTES = 60_000
#: The longest time in seconds for one renewal with its retries. The next one follows.
_RENEWAL_TIMEOUT = 10.0
#: The longest pause in seconds before a waiter queues again.
_MAX_PAUSE = 2.0
#: How often a waiter tries again when its credentials stop working.
_CREDENTIAL_RETRIES = 5
#: The range of seconds for which a release or cancel is retried. Its claim expires without it.
_CLEANUP_SECONDS = (10.0, 60.0)
#: Errors that do not end the wait of a standby, or of a caller that has been in the queue.
_PASSING_CODES = TRANSIENT_CODES | {"wrong_cluster", "quarantined", "disk_low", "request_expired"}

#: The claims of all clients of a process, by owner and lease name, oldest first.
ClaimsByOwner = Dict[Tuple[Any, str], List[Claim]]


class ClaimTable:
    """The claims of one client. Each is renewed from its acquire until it is lost or closed."""

    def __init__(self, requests: RequestTable, by_owner: ClaimsByOwner, effects: list[Effect]) -> None:
        #: No claim needs `handle_timers` before this time.
        self.next_timer = math.inf
        #: The releases and cancels in flight.
        self.cleanup_count = 0
        self._requests = requests
        self._by_owner = by_owner
        self._effects = effects
        self._claims: dict[Claim, None] = {}
        #: The claims whose loss must end the process. A lost one stays, because the process has to end.
        self._exit_claims: dict[Claim, float] = {}

    @property
    def is_empty(self) -> bool:
        """Whether all claims are closed."""
        return not self._claims

    @property
    def holds_lease(self) -> bool:
        """Whether a caller holds a lease."""
        return any(claim.phase is Phase.HELD for claim in self._claims)

    @property
    def exit_times(self) -> tuple[float, float]:
        """When the process must exit, and when it must be killed if it still runs. Infinite without such a lease."""
        return (
            min((end - claim.exit_margin / 2 for claim, end in self._exit_claims.items()), default=math.inf),
            min(self._exit_claims.values(), default=math.inf))

    def acquire(self, claim: Claim, ticket: Any, now: float) -> None:
        """Begins to acquire a lease. The ticket is completed with a `Tenure`."""
        options = claim.options
        claim.phase, claim.ticket = Phase.ACQUIRING, ticket
        claim.wait_until = now + options.wait
        claim.give_up_at = now + (options.wait or options.timeout)
        self._claims[claim] = None
        self._by_owner.setdefault((claim.owner, options.name), []).append(claim)
        self._send_acquire(claim, now + options.timeout, now)

    def close(self, claim: Claim, ticket: Any, now: float) -> None:
        """Ends a claim in any phase. The ticket is completed when the cluster has answered, or cannot be reached.

        Its value is the reason of a loss that only the release has revealed, or None.
        """
        if claim.phase is Phase.HELD and claim.tenure and claim.tenure.finish(now).is_loss:
            self.lose(claim, "expired_locally", now)
        if claim.ticket is not None:
            self._fail(claim, LeaseholdError("stopped", f"the wait for {claim.options.name} was given up"), now)
        elif claim.phase is not Phase.CLOSED:
            self._remove(claim, now)
        if ticket is not None and claim.cleanup:
            claim.close_tickets.append(ticket)
        elif ticket is not None:
            self._effects.append(Completed(ticket, claim.revealed_loss))

    def lose(self, claim: Claim, reason: str, now: float, grace_until: float | None = None) -> None:
        """Ends the tenure of a claim, and reports the loss unless its block has ended first."""
        if claim.tenure is None:
            return
        ending = claim.tenure.lose(reason, now, grace_until)
        if claim.phase is Phase.READING:
            self._release(claim, now)
            self._queue_again(claim, LeaseholdError("unreachable", f"{claim.options.name} ended unused"), now)
        elif claim.phase is Phase.HELD and ending.is_loss:
            claim.phase = Phase.LOST
            self._effects.append(Lost(claim.context, LeaseLostError(claim.options.name, ending.reason)))

    def end_waits(self, error: BaseException, now: float) -> None:
        """Fails all acquires that have not been granted."""
        for claim in list(self._claims):
            if claim.ticket is not None:
                self._fail(claim, error, now)

    def abandon(self, reason: str, now: float) -> list[Claim]:
        """Closes all claims without a request or an effect, to discard the core. Returns the lost ones."""
        lost = []
        for claim in self._claims:
            if claim.tenure and claim.tenure.lose(reason, now).is_loss and claim.phase in (Phase.HELD, Phase.LOST):
                lost.append(claim)
            claim.phase, claim.cleanup = Phase.CLOSED, None
        return lost

    def leave_cluster(self, now: float) -> None:
        """Lets all waiters queue in the cluster that has replaced theirs."""
        for claim in list(self._claims):
            if claim.phase in (Phase.WAITING, Phase.READING):
                self._queue_again(claim, LeaseholdError("wrong_cluster", "another cluster has replaced this one"), now)

    # Timers

    def handle_timers(self, now: float) -> None:
        """Notices losses, ends waits, and sends what is due. O(claims) if anything is due."""
        if now < self.next_timer:
            return
        held = []
        for claim in list(self._claims):
            if claim.phase in (Phase.HELD, Phase.READING) and claim.tenure:
                ending = claim.tenure.ending(now)
                if ending is None:
                    held.append(claim)
                elif ending.is_loss:
                    self.lose(claim, ending.reason, now)
                else:
                    # The block has ended, and an exception may keep its caller from closing the claim.
                    self._remove(claim, now)
            elif self._can_time_out(claim) and now >= claim.give_up_at:
                self._fail(claim, self._timeout_error(claim), now)
            elif claim.phase is Phase.WAITING and now >= claim.due_at:
                self._send_poll(claim, now)
            elif claim.phase is Phase.ACQUIRING and now >= claim.due_at:
                seconds = min(claim.options.timeout, max(claim.give_up_at - now, MAX_SILENCE))
                self._send_acquire(claim, now + seconds, now)
        if any(now >= claim.due_at for claim in held):
            # Leases that are due soon join in, so that many leases share few requests.
            self._renew([claim for claim in held if now >= claim.due_at - claim.options.ttl / 25], now)
        self.next_timer = min((self._timer_of(claim, now) for claim in self._claims), default=math.inf)

    @staticmethod
    def _can_time_out(claim: Claim) -> bool:
        # An acquire in flight has a deadline of its own.
        return claim.phase is Phase.WAITING or (claim.phase is Phase.ACQUIRING and claim.request is None)

    def _timer_of(self, claim: Claim, now: float) -> float:
        if claim.phase in (Phase.HELD, Phase.READING) and claim.tenure:
            return now if claim.tenure.ending(now) else min(claim.due_at, claim.tenure.valid_until)
        return min(claim.due_at, claim.give_up_at) if self._can_time_out(claim) else math.inf

    def _schedule(self, claim: Claim, at: float, now: float) -> None:
        claim.due_at = at
        self.next_timer = min(self.next_timer, self._timer_of(claim, now))

    # Acquiring and waiting

    def _send_acquire(self, claim: Claim, deadline: float, now: float) -> None:
        options = claim.options
        body = {
            "name": options.name, "ttl": format_duration(options.ttl), "holder": options.holder,
            "capacity": options.capacity, "block": False,
            "wait": "forever" if options.wait == math.inf else format_duration(claim.wait_until - now)}
        if options.value is not None:
            body["value"] = options.value
        if options.lock_delay:
            body["lock_delay"] = format_duration(options.lock_delay)
        if options.once_per:
            body.update(once_per=format_duration(options.once_per), force=options.is_forced)

        def handle_result(result: Result, now: float) -> None:
            claim.request, claim.cluster = None, request.cluster
            if result.error is None:
                claim.id, claim.was_accepted = result.value.claim_id, True
            elif result.error.code == "outcome_unknown" or (end_reason(result.error) and grace_end(result.error, now)):
                # The second case is a grant that an administrator is ending. It blocks the lease until it is given up.
                self.cancel(request, options.name, options.ttl, now, claim)
            self._handle_status(claim, result.value or Status(error=result.error), result.started_at, now)

        claim.due_at = math.inf
        claim.request = request = self._requests.submit(Request(
            "POST", "acquire", encode_json(body), deadline, handle_result,
            lambda response: parse_status(response.json(), options.name),
            is_change=True, is_cancellable=True, silence=min(claim.silence, options.timeout / 4)))

    def _send_poll(self, claim: Claim, now: float) -> None:
        """Keeps a waiting claim alive, and lets the node hold the response until the grant."""
        name, claim_id = claim.options.name, claim.id

        def handle_result(result: Result, now: float) -> None:
            claim.request = None
            self._handle_status(claim, result.value or Status(error=result.error), result.started_at, now)

        def body(wait: float) -> bytes:
            return encode_json({"name": name, "claim": claim_id, "wait": format_duration(wait)})

        claim.due_at = math.inf
        # A retry is not held, so that a second silent node is noticed quickly. With any wait, a grant has its record.
        claim.request = self._requests.submit(Request(
            "POST", "renew", body(claim.hold), now + claim.hold + _RENEWAL_TIMEOUT, handle_result,
            lambda response: parse_status(response.json(), name, claim_id),
            cluster=claim.cluster, silence=claim.silence, hold=claim.hold, retry_body=body(0.001)))

    def _handle_status(self, claim: Claim, status: Status, started_at: float, now: float) -> None:
        options = claim.options
        if status.error is not None:
            return self._handle_wait_error(claim, status.error, now)
        is_new = claim.phase is Phase.ACQUIRING
        claim.phase, claim.last_error = Phase.WAITING, None
        valid_until = started_at + status.valid_for - claim.exit_margin
        if status.token is None and self._waits_for_itself(claim):
            message = f"this thread already holds {options.name}, and would wait for itself; pass the lease on instead"
            return self._fail(claim, LeaseholdError("deadlock", message, {"name": options.name}), now)
        if status.token is not None and valid_until - now >= options.ttl / 3:
            tenure = Tenure(options.name, str(claim.id), status.token, valid_until)
            return self._handle_grant(claim, tenure, status.record, now)
        if status.token is not None:
            # The response was delayed, or an earlier attempt got the grant. A renewal gives a whole TTL.
            claim.last_error = LeaseholdError("unreachable", f"the cluster is too slow for a TTL of {options.ttl:g} s")
            claim.give_up_at = claim.wait_until + options.timeout
        if not is_new:
            claim.failures = 0
        # A node may answer before the wait has passed.
        self._schedule(claim, now if is_new else started_at + claim.hold / 10, now)

    def _waits_for_itself(self, claim: Claim) -> bool:
        claims = self._by_owner[claim.owner, claim.options.name]
        # Capacities do not matter: even a reader can wait for its own read, behind a writer.
        # An earlier claim that still waits counts too: a signal handler has interrupted its caller.
        return any(
            other.id is not None and other.cluster == claim.cluster and other.phase is not Phase.LOST
            for other in claims[:claims.index(claim)])

    def _handle_wait_error(self, claim: Claim, error: LeaseholdError, now: float) -> None:
        options, reason = claim.options, end_reason(error)
        if reason is not None and grace_end(error, now) is None:
            claim.id = None
        if reason == "cancelled" and options.wait < math.inf:
            claim.last_error = None
            self._fail(claim, self._timeout_error(claim), now)
        elif reason in ("expired", "claim_unknown", "restored"):
            self._queue_again(claim, LeaseholdError("unreachable", "the place in the queue was lost in an outage"), now)
        elif error.details.get("cause") == "request_expired":
            # The log time came from a node that has been cut off for long. The cluster has now reported a fresh one.
            self._queue_again(claim, error, now)
        elif reason is not None and options.is_standby:
            self._release(claim, now)
            self._queue_again(claim, error, now)
        elif not self._can_pass(claim, error):
            self._fail(claim, error, now)
        elif claim.phase is Phase.WAITING:
            self._schedule(claim, now + self._record_failure(claim, error), now)
        else:
            self._queue_again(claim, error, now)

    @staticmethod
    def _can_pass(claim: Claim, error: LeaseholdError) -> bool:
        if claim.was_accepted and error.code in ("unauthenticated", "certificate_invalid"):
            # The credentials were valid, and their files may have new ones in a moment.
            return claim.failures < _CREDENTIAL_RETRIES
        return (claim.was_accepted or claim.options.is_standby) and error.code in _PASSING_CODES

    def _record_failure(self, claim: Claim, error: LeaseholdError) -> float:
        """Returns the pause before the next request of a waiter."""
        self._effects.append(Notice(f"waiting for {claim.options.name}: {error}"))
        claim.last_error = error
        claim.failures += 1
        return self._requests.random.uniform(0.5, 1.0) * min(_MAX_PAUSE, 0.1 * claim.failures)

    def _queue_again(self, claim: Claim, error: LeaseholdError, now: float) -> None:
        self._withdraw(claim, now)
        claim.phase, claim.id, claim.tenure = Phase.ACQUIRING, None, None
        self._schedule(claim, now + self._record_failure(claim, error), now)

    @staticmethod
    def _timeout_error(claim: Claim) -> LeaseholdError:
        name = claim.options.name
        error = (claim.request and claim.request.last_error) or claim.last_error
        return error or HeldError(
            "held", f"{name} was not granted within {claim.options.wait:g} s; try again later, or wait longer",
            {"name": name, "holder": None, "token": None, "remaining_ms": None})

    def _handle_grant(self, claim: Claim, tenure: Tenure, record: Record | None, now: float) -> None:
        claim.phase, claim.tenure = Phase.READING, tenure
        self._schedule_renewal(claim, tenure, now)

        def handle_record(result: Result, now: float) -> None:
            claim.request = None
            if result.error is not None and result.error.code in _PASSING_CODES and now < claim.give_up_at:
                self._release(claim, now)
                self._queue_again(claim, result.error, now)
            elif result.error is not None:
                self._fail(claim, result.error, now)
            elif tenure.ending(now):
                self.lose(claim, "expired_locally", now)
            else:
                tenure.record, tenure.record_version = result.value
                ticket, claim.ticket, claim.phase = claim.ticket, None, Phase.HELD
                self._update_exit_time(claim, tenure)
                self._effects.append(Completed(ticket, tenure))

        if record is None:
            claim.request = read_record(self._requests, claim, now, handle_record)
        else:
            handle_record(Result(record, None, now), now)

    # Renewing

    def _schedule_renewal(self, claim: Claim, tenure: Tenure, now: float) -> None:
        ttl = claim.options.ttl
        # Never renew again at once, whatever validity the node reports.
        self._schedule(claim, max(tenure.valid_until + claim.exit_margin - ttl * 2 / 3, now + ttl / 20), now)

    def _update_exit_time(self, claim: Claim, tenure: Tenure) -> None:
        if claim.options.exits_process and claim.phase is Phase.HELD:
            self._exit_claims[claim] = tenure.valid_until + claim.exit_margin

    def _renew(self, claims: list[Claim], now: float) -> None:
        batch: list[Claim] = []
        size = 0
        for claim in claims:
            claim.due_at = math.inf
            if claim.renews_alone:
                self._send_renewal([claim], now)
                continue
            entry_size = len(encode_json({"name": claim.options.name, "claim": claim.id})) + 1
            if len(batch) == _RENEWAL_CLAIMS or size + entry_size > _RENEWAL_BYTES:
                self._send_renewal(batch, now)
                batch, size = [], 0
            batch.append(claim)
            size += entry_size
        if batch:
            self._send_renewal(batch, now)

    def _send_renewal(self, claims: list[Claim], now: float) -> None:
        tenures = [claim.tenure for claim in claims if claim.tenure]

        def parse(response: Response) -> list[Status]:
            answers = response.json()["claims"]
            if len(answers) != len(tenures):
                raise ValueError("other claims")
            return [parse_status(answer, tenure.name, tenure.claim_id) for answer, tenure in zip(answers, tenures)]

        def handle_result(result: Result, now: float) -> None:
            current = [
                index for index, claim in enumerate(claims)
                if claim.tenure is tenures[index] and claim.phase in (Phase.HELD, Phase.READING)]
            if result.error is not None and current:
                others = f" and {len(current) - 1} more leases" if len(current) > 1 else ""
                self._effects.append(Notice(f"cannot renew {tenures[current[0]].name}{others}: {result.error}"))
            for index in current:
                claim = claims[index]
                if result.error is None:
                    self._handle_renewal(claim, tenures[index], result.value[index], result.started_at, now)
                else:
                    claim.renews_alone = claim.renews_alone or result.error.code == "denied"
                    self._schedule(claim, now + claim.silence / 2, now)

        body = {"claims": [{"name": tenure.name, "claim": tenure.claim_id} for tenure in tenures]}
        deadline = min(now + _RENEWAL_TIMEOUT, max(tenure.valid_until for tenure in tenures))
        self._requests.submit(Request(
            "POST", "renew", encode_json(body), deadline, handle_result, parse,
            cluster=claims[0].cluster, silence=min(claim.silence for claim in claims)))

    def _handle_renewal(self, claim: Claim, tenure: Tenure, status: Status, started_at: float, now: float) -> None:
        reason = status.error and end_reason(status.error)
        if status.token is not None:
            tenure.extend(started_at + status.valid_for - claim.exit_margin, now)
            self._update_exit_time(claim, tenure)
            self._schedule_renewal(claim, tenure, now)
        elif status.error and reason:
            self.lose(claim, reason, now, grace_end(status.error, started_at))
        elif status.error and status.error.code in ("denied", "unauthenticated"):
            # The lease stays held until its time has passed, but cannot be renewed.
            self.lose(claim, "unauthorized", now, tenure.valid_until)
        else:
            self._schedule(claim, now + claim.silence / 2, now)

    # Ending

    def _fail(self, claim: Claim, error: BaseException, now: float) -> None:
        self._effects.append(Completed(claim.ticket, error=error))
        self._remove(claim, now)

    def _remove(self, claim: Claim, now: float) -> None:
        if claim in self._claims:
            del self._claims[claim]
            key = (claim.owner, claim.options.name)
            self._by_owner[key].remove(claim)
            if not self._by_owner[key]:
                del self._by_owner[key]
        if claim.phase is not Phase.LOST:
            self._exit_claims.pop(claim, None)
        if not self._claims:
            self.next_timer = math.inf
        self._withdraw(claim, now)
        self._release(claim, now)
        claim.phase, claim.ticket = Phase.CLOSED, None

    def _withdraw(self, claim: Claim, now: float) -> None:
        request, claim.request = claim.request, None
        if request is not None:
            self._requests.withdraw(request)
            if request.may_take_effect:
                self.cancel(request, claim.options.name, claim.options.ttl, now, claim)

    def cancel(self, acquire: Request, name: str, ttl: float, now: float, claim: Claim | None = None) -> None:
        """Ends the claim of an acquire whose outcome is unknown, or prevents it if the acquire arrives later."""
        body = {"name": name, "request": self._requests.request_id(acquire)}
        self._send_cleanup("cancel", body, acquire.cluster, ttl, claim, acquire, now)

    def _release(self, claim: Claim, now: float) -> None:
        if claim.id is not None:
            body: dict[str, Any] = {"name": claim.options.name, "claim": claim.id}
            if claim.has_succeeded:
                body["succeeded"] = True
            self._send_cleanup("release", body, claim.cluster, claim.options.ttl, claim, None, now)

    def _send_cleanup(
        self, path: str, body: dict[str, Any], cluster: str | None, ttl: float, claim: Claim | None,
        acquire: Request | None, now: float
    ) -> None:
        def handle_result(result: Result, now: float) -> None:
            self.cleanup_count -= 1
            if acquire is not None:
                # With an earlier release of the number, the cluster could forget the acquire before the cancel.
                self._requests.release_number(acquire)
            if result.error is not None and end_reason(result.error) is None:
                self._effects.append(Notice(
                    f"the claim on {body['name']} may stay until its TTL has passed: {result.error}"))
            if claim is not None and claim.cleanup is request:
                if claim.phase is Phase.CLOSED:
                    claim.revealed_loss = self._revealed_loss(claim, request, result, now)
                self._effects.extend(Completed(ticket, claim.revealed_loss) for ticket in claim.close_tickets)
                claim.cleanup, claim.close_tickets = None, []

        shortest, longest = _CLEANUP_SECONDS
        request = self._requests.submit(Request(
            "POST", path, encode_json(body), now + min(longest, max(shortest, 2 * ttl)), handle_result,
            is_change=True, is_repeatable=True, cluster=cluster, silence=min(MAX_SILENCE, ttl / 10)))
        self.cleanup_count += 1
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
