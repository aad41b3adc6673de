"""Acquires, waits for, renews and releases leases."""

from __future__ import annotations

import collections
import math
from typing import Any

from .added_time import use_added_time
from .causes import rank
from .claim import (
    WAITING_TTL,
    Caller,
    Claim,
    Phase,
    RecordState,
    Status,
    end_reason,
    grace_end,
    parse_status,
    validity_end,
)
from .cleanups import Cleanups
from .errors import HeldError, LeaseholdError, Revocation, ends_wait, parse_revocation
from .instances import random_id
from .messages import Changed, Completed, Effect, Lost, Notice, encode_json, encode_value, format_duration
from .records import read_record
from .renewals import RENEWAL_TIMEOUT, renew_together
from .requests import MAX_SILENCE, Request, RequestTable, Result
from .tenure import Tenure
from .timers import Timers

#: The most waiters that have a held request, and so a connection, of their own. Later ones are renewed together.
MAX_POLLING_WAITERS = 64
#: The longest pause in seconds before a waiter queues again.
_MAX_PAUSE = 2.0

#: The claims of all clients of a process, by owner and lease name, oldest first.
ClaimsByOwner = dict[tuple[Any, str], dict[Claim, None]]


class ClaimTable:
    """The claims of one client. Each is renewed from its acquire until it is lost or closed."""

    def __init__(self, requests: RequestTable, by_owner: ClaimsByOwner, effects: list[Effect]) -> None:
        self.cleanups = Cleanups(requests, effects)
        self._requests = requests
        self._by_owner = by_owner
        self._effects = effects
        self._claims: dict[Claim, None] = {}
        self._timers: Timers[Claim] = Timers()
        #: From when each claim can join the renewal of another.
        self._joinable: Timers[Claim] = Timers()
        self._polling: set[Claim] = set()
        #: The waiters beyond `MAX_POLLING_WAITERS`, oldest first.
        self._overflow: collections.OrderedDict[Claim, None] = collections.OrderedDict()
        #: The claims whose loss must end the process. A lost one stays until its work has returned.
        self._exit_timers: Timers[Claim] = Timers()
        self._kill_timers: Timers[Claim] = Timers()

    @property
    def next_timer(self) -> float:
        """When `handle_timers` is due."""
        return self._timers.earliest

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
        return self._exit_timers.earliest, self._kill_timers.earliest

    def acquire(self, claim: Claim, ticket: Any, now: float, has_waited: bool = False) -> None:
        """Begins to acquire a lease. The ticket is completed with a `Tenure`.

        `has_waited` says that the other leases of its call may have used up the wait.
        """
        options = claim.options
        claim.phase, claim.ticket = Phase.ACQUIRING, ticket
        claim.wait_until = now + options.wait
        claim.give_up_at = now + (options.wait if options.wait or has_waited else options.timeout)
        self._claims[claim] = None
        self._add_owners(claim)
        self._send_acquire(claim, now)

    def adopt(self, claim: Claim, caller: Caller) -> None:
        """Names the caller of a claim that was acquired without one."""
        if claim in self._claims:
            claim.caller = caller
            self._add_owners(claim)

    def _add_owners(self, claim: Claim) -> None:
        for key in claim.owner_keys:
            self._by_owner.setdefault(key, {})[claim] = None

    def begin_work(self, claim: Claim, loss_ticket: Any, revocation_ticket: Any) -> None:
        """Reports a loss from now on, for a held claim with an `early_loss_ticket`."""
        claim.early_loss_ticket, claim.loss_ticket = None, loss_ticket
        claim.revocation_ticket = revocation_ticket
        self._update_exit_time(claim)

    def close(self, claim: Claim, ticket: Any, now: float) -> None:
        """Ends a claim in any phase. The ticket is completed when the cluster has answered, or cannot be reached.

        Its value is the reason of a loss that only the release has revealed, or None.
        """
        if claim.phase is Phase.HELD and claim.tenure:
            claim.tenure.finish(now)
            # This reports only a loss that was postponed, or has preceded the end of the block.
            self.lose(claim, "expired_locally", now)
        if claim.ticket is not None:
            self._fail(claim, LeaseholdError("stopped", f"the wait for {claim.options.name} was given up"), now)
        elif claim.phase is not Phase.CLOSED:
            self._remove(claim, now)
        if ticket is not None and (claim.cleanup or claim.is_transferring):
            claim.close_tickets.append(ticket)
        elif ticket is not None:
            self._effects.append(Completed(ticket, claim.revealed_loss))

    def lose(
        self,
        claim: Claim,
        reason: str,
        now: float,
        grace_until: float | None = None,
        revocation: Revocation | None = None,
    ) -> None:
        """Ends the tenure of a claim, and reports the loss unless its block has ended first."""
        if claim.tenure is None:
            return
        ending = claim.tenure.lose(reason, now, grace_until, revocation)
        if claim.phase is Phase.READING:
            self.cleanups.release(claim, now)
            self._queue_again(claim, LeaseholdError("unreachable", f"{claim.options.name} ended unused"), now)
        elif claim.phase is Phase.HELD and ending.is_loss:
            self._stop_renewing(claim, now)
            error, ticket = ending.error(claim.options.name), claim.early_loss_ticket
            if ticket is not None:
                self._effects.append(Completed(ticket, error=error))
            elif ending.reason == "stopped":
                # The warning of `close` has announced this loss.
                self._effects.append(Changed(claim.context))
            else:
                self._effects.append(Lost(claim.context, error))
            if claim.loss_ticket is not None:
                self._effects.append(Completed(claim.loss_ticket, error=error))

    def handle_end(self, claim: Claim, error: LeaseholdError, started_at: float, now: float) -> None:
        """Handles an error of the class `ended` about a held lease: a loss, at once or after the added time."""
        tenure = claim.tenure
        if tenure and claim.phase is Phase.HELD and claim.revocation_ticket is not None:
            is_first = tenure.postponed_loss is None
            if use_added_time(claim, tenure, error, started_at, now):
                if is_first:
                    self._effects.append(Completed(claim.revocation_ticket))
                return self._schedule_renewal(claim, tenure, now)
        self.lose(claim, str(end_reason(error)), now, grace_end(error, started_at), parse_revocation(error.details))

    def interrupt(self, claim: Claim, tenure: Tenure, now: float) -> None:
        """Makes a held lease unusable for its work, and fails the work's requests. The renewals go on."""
        if tenure.ending(now) is None:
            tenure.interrupt()
            self._stop_operation_of_work(claim, now)

    def mark_overdue(self, claim: Claim, tenure: Tenure, now: float) -> bool:
        """Like `interrupt`, but the work and its caller see a loss. Returns False if the renewals have ended."""
        is_overdue = tenure.mark_overdue(now)
        if is_overdue:
            self._stop_operation_of_work(claim, now)
        return is_overdue

    def leave_to_expire(self, claim: Claim, now: float) -> None:
        """Ends the renewals of a held lease without reporting a loss."""
        claim.is_left_to_expire = True
        self._schedule(claim, math.inf, now)

    def begin_transfer(self, claim: Claim, tenure: Tenure, now: float) -> None:
        """Ends a tenure without a loss and without a release."""
        tenure.finish(now, "transferred")
        if claim.phase is Phase.HELD:
            self._stop_renewing(claim, now)
        self._discard_exit_time(claim)

    def end_transfer(self, claim: Claim, now: float) -> None:
        """Sends the release that has waited for the result of a transfer."""
        claim.is_transferring = False
        if claim.phase is Phase.CLOSED:
            self.cleanups.release(claim, now)

    def _stop_renewing(self, claim: Claim, now: float) -> None:
        claim.phase = Phase.LOST
        self._joinable.discard(claim)
        self._stop_operation(claim, now)

    def _stop_operation_of_work(self, claim: Claim, now: float) -> None:
        if not claim.has_late_save:
            self._stop_operation(claim, now)

    def _stop_operation(self, claim: Claim, now: float) -> None:
        if claim.operation_request is not None:
            self._requests.fail(claim.operation_request, LeaseholdError("unreachable", "the lease has ended"), now)

    def abandon(self, reason: str, now: float) -> list[Claim]:
        """Closes all claims without a request or an effect, to discard the core. Returns the lost ones."""
        lost = []
        for claim in self._claims:
            if claim.tenure and claim.tenure.lose(reason, now).is_loss and claim.phase in (Phase.HELD, Phase.LOST):
                if claim.early_loss_ticket is None:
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
        """Notices losses, ends waits, and sends what is due."""
        needs_renewal = False
        for claim in self._timers.take_due(now):
            if claim.phase in (Phase.HELD, Phase.READING) and claim.tenure:
                ending = claim.tenure.ending_for_renewals(now)
                if ending is None:
                    needs_renewal = True
                elif ending.is_loss:
                    self.lose(claim, ending.reason, now)
                else:
                    # The block has ended, and an exception may keep its caller from closing the claim.
                    self._remove(claim, now)
            elif self._can_time_out(claim) and now >= claim.give_up_at:
                self._fail(claim, self._timeout_error(claim), now)
            elif claim in self._overflow:
                needs_renewal = True
            elif claim.phase is Phase.WAITING and now >= claim.due_at:
                self._send_poll(claim, now)
            elif claim.phase is Phase.ACQUIRING and now >= claim.due_at:
                if claim.cleanup is None:
                    self._send_acquire(claim, now)
                else:
                    # A new claim must not queue behind the old one, or add to the load of a slow cluster (rule 6).
                    claim.due_at = now + claim.silence / 4
            self._timers.set(claim, self._timer_of(claim, now))
        if needs_renewal:
            self._renew(self._joinable.take_due(now), now)

    @staticmethod
    def _can_time_out(claim: Claim) -> bool:
        # An acquire in flight has a deadline of its own.
        return claim.phase is Phase.WAITING or (claim.phase is Phase.ACQUIRING and claim.request is None)

    def _timer_of(self, claim: Claim, now: float) -> float:
        if claim.phase in (Phase.HELD, Phase.READING) and claim.tenure:
            return now if claim.tenure.ending_for_renewals(now) else min(claim.due_at, claim.tenure.held_until)
        return min(claim.due_at, claim.give_up_at) if self._can_time_out(claim) else math.inf

    def _schedule(self, claim: Claim, at: float, now: float) -> None:
        claim.due_at = math.inf if claim.is_left_to_expire else at
        self._timers.set(claim, self._timer_of(claim, now))
        # Claims that are due soon join in, so that many claims share few requests.
        can_join = claim.phase in (Phase.HELD, Phase.READING) or claim in self._overflow
        self._joinable.set(claim, claim.due_at - claim.renewal_ttl / 25 if can_join else math.inf)

    # Acquiring and waiting

    def _send_acquire(self, claim: Claim, now: float) -> None:
        options, cluster = claim.options, self._requests.cluster
        if cluster.rollback:
            self._requests.start_search(now)
            return self._handle_rollback(claim, cluster.rollback, now)
        claim.token_floor = cluster.highest_token
        body: dict[str, Any] = {
            "name": options.name,
            "ttl": format_duration(options.ttl),
            "holder": options.holder,
            "capacity": options.capacity,
            "block": False,
            "nonce": str(random_id()),
            "wait": "forever" if options.wait == math.inf else format_duration(claim.wait_until - now),
        }
        claim.has_waiting_ttl = now < claim.wait_until and options.ttl > WAITING_TTL
        if claim.has_waiting_ttl:
            body["waiting_ttl_ms"] = round(WAITING_TTL * 1000)
        if options.value is not None:
            body.update(encode_value(options.value))
        if options.worker is not None:
            body.update(worker=str(options.worker[0]), partition_count=options.worker[1])
        if options.lock_delay:
            body["lock_delay"] = format_duration(options.lock_delay)
        if job := options.job:
            body.update(occurrence=job.occurrence, force=job.is_forced)
            if job.period:
                body["period"] = format_duration(job.period)
            if job.max_attempts:
                body["max_attempts"] = job.max_attempts

        def handle_result(result: Result, now: float) -> None:
            claim.request, claim.cluster = None, request.cluster
            if result.error is None:
                claim.id, claim.was_accepted = result.value.claim_id, True
                claim.unused_acquire = request if options.job else None
            elif result.error.code == "outcome_unknown" or (end_reason(result.error) and grace_end(result.error, now)):
                # The second case is a grant that an administrator is ending. It blocks the lease until it is given up.
                self.cleanups.cancel(request, options.name, options.ttl, now, claim)
            self._handle_status(claim, result.value or Status(error=result.error), result.started_at, now)

        claim.due_at = math.inf
        seconds = min(options.timeout, max(claim.give_up_at - now, MAX_SILENCE))
        claim.request = request = self._requests.submit(
            Request(
                "POST",
                "acquire",
                encode_json(body),
                now + seconds,
                handle_result,
                lambda response: parse_status(response.json(), options.name),
                next_run_at=job.next_run_at if job else None,
                is_change=True,
                is_cancellable=True,
                silence=min(claim.silence, seconds / 4),
                allows_early_attempt=True,
                ttl=claim.renewal_ttl,
                on_overload=lambda retry_after, now: self._postpone_acquire(claim, retry_after, now),
            )
        )

    def _postpone_acquire(self, claim: Claim, retry_after: int, now: float) -> bool:
        """Returns False if the call has no time for the pause, and another node may still accept it (rule 6)."""
        claim.overload_refusals += 1
        pause_end = now + retry_after * self._requests.random.uniform(1.0, 1.25)
        if pause_end >= claim.give_up_at and claim.overload_refusals < len(self._requests.endpoints):
            return False
        claim.next_acquire_at = pause_end
        return True

    def _send_poll(self, claim: Claim, now: float) -> None:
        """Keeps a waiting claim alive, and lets the node hold the response until the grant."""
        name, claim_id = claim.options.name, claim.id

        def handle_result(result: Result, now: float) -> None:
            claim.request = None
            self._handle_status(claim, result.value or Status(error=result.error), result.started_at, now)

        def body(wait: float) -> bytes:
            return encode_json({"name": name, "claim": claim_id, "wait": format_duration(wait)})

        self._schedule(claim, math.inf, now)
        # A retry is not held, so that a second silent node is noticed quickly. With any wait, a grant has its record.
        claim.request = self._requests.submit(
            Request(
                "POST",
                "renew",
                body(claim.hold),
                now + claim.hold + RENEWAL_TIMEOUT,
                handle_result,
                lambda response: parse_status(response.json(), name, claim_id),
                cluster=claim.cluster,
                silence=claim.silence,
                patience=claim.patience,
                hold=claim.hold,
                ttl=claim.renewal_ttl,
                retry_body=body(0.001),
                lane=None,
            )
        )

    def _handle_status(self, claim: Claim, status: Status, started_at: float, now: float) -> None:
        options = claim.options
        if status.error is not None:
            return self._handle_wait_error(claim, status.error, now)
        if status.token is not None:
            self._requests.cluster.record_grant(status.token, claim.token_floor)
            if self._requests.cluster.rollback:
                return self._handle_rollback(claim, self._requests.cluster.rollback, now)
        is_new = claim.phase is Phase.ACQUIRING
        claim.phase, claim.last_error = Phase.WAITING, None
        valid_until = validity_end(claim, status, started_at)
        if status.token is None and self._waits_for_itself(claim):
            message = f"this caller already holds {options.name}, and would wait for itself; pass the lease on instead"
            return self._fail(claim, LeaseholdError("deadlock", message, {"name": options.name}), now)
        is_first_grant = status.token is not None and claim.has_waiting_ttl
        if is_first_grant:
            claim.has_waiting_ttl = False
        needed = max(options.ttl / 2, WAITING_TTL) if is_first_grant else options.ttl / 3
        if status.token is not None and valid_until - now > needed:
            tenure = Tenure(options.name, str(claim.id), status.token, options.ttl, valid_until)
            return self._handle_grant(claim, tenure, status.record, now)
        if status.token is not None:
            # The response was delayed, or the grant has left the deadline as it was. A renewal gives a whole TTL.
            claim.last_error = LeaseholdError("unreachable", f"the cluster is too slow for a TTL of {options.ttl:g} s")
            claim.give_up_at = claim.wait_until + options.timeout
        if not is_new:
            claim.failures = 0
            claim.log.record_success()
        if is_new and len(self._polling) < MAX_POLLING_WAITERS:
            self._polling.add(claim)
        elif is_new:
            self._overflow[claim] = None
        if claim in self._overflow:
            self._schedule(claim, now if status.token is not None else now + claim.hold / 3, now)
        else:
            # A node may answer before the wait has passed.
            self._schedule(claim, now if is_new or is_first_grant else started_at + claim.hold / 10, now)

    def _handle_rollback(self, claim: Claim, proof: str, now: float) -> None:
        error = LeaseholdError("cluster_rolled_back", proof)
        if not claim.options.wait:
            return self._fail(claim, error, now)
        self.cleanups.release(claim, now)
        self._queue_again(claim, error, now)

    def _stop_polling(self, claim: Claim, now: float) -> None:
        self._overflow.pop(claim, None)
        self._polling.discard(claim)
        if self._overflow and len(self._polling) < MAX_POLLING_WAITERS:
            successor, _ = self._overflow.popitem(last=False)
            self._polling.add(successor)
            self._schedule(successor, now, now)

    def _waits_for_itself(self, claim: Claim) -> bool:
        # Capacities do not matter: even a reader can wait for its own read, behind a writer.
        # An earlier claim that still waits counts too: a signal handler has interrupted its caller.
        for owner in claim.caller.blocks:
            for other in self._by_owner.get((owner, claim.options.name), ()):
                if other is claim:
                    break
                is_live = other.id is not None and other.cluster == claim.cluster and other.phase is not Phase.LOST
                if is_live and other.caller.mark in claim.caller.enclosing:
                    return True
        return False

    def _handle_wait_error(self, claim: Claim, error: LeaseholdError, now: float) -> None:
        options, reason = claim.options, end_reason(error)
        # The refusal of a job's occurrence also ends the claim.
        if (reason is not None and grace_end(error, now) is None) or "occurrence" in error.details:
            claim.id = None
        if reason == "cancelled" and 0 < options.wait < math.inf:
            # The wait has passed on the clock of the cluster, and may have a rest on this one.
            self._queue_again(claim, self._held_error(claim), now)
        elif reason in ("expired", "claim_unknown", "restored"):
            self._queue_again(claim, LeaseholdError("unreachable", "the place in the queue was lost in an outage"), now)
        elif error.details.get("cause") == "request_expired":
            # The log time came from a node that has been cut off for long. The cluster has now reported a fresh one.
            self._queue_again(claim, error, now)
        elif reason is not None and options.wait:
            self.cleanups.release(claim, now)
            self._queue_again(claim, error, now)
        elif error.code == "overloaded" and claim.id is None and now < claim.next_acquire_at:
            # Even a call without a wait retries until its timeout.
            self._queue_again(claim, error, now)
        elif not self._can_pass(claim, error):
            self._fail(claim, error, now)
        elif claim.phase is Phase.WAITING:
            self._schedule(claim, now + self._record_failure(claim, error, now), now)
        else:
            self._queue_again(claim, error, now)

    @staticmethod
    def _can_pass(claim: Claim, error: LeaseholdError) -> bool:
        if not claim.options.wait:
            return claim.was_accepted and error.error_class in ("unavailable", "unknown")
        return not ends_wait(error, claim.was_accepted or claim.options.was_accepted)

    def _record_failure(self, claim: Claim, error: LeaseholdError, now: float) -> float:
        """Returns the pause before the next request of a waiter."""
        if error.code != "held":
            claim.log.warn(self._effects, f"waiting for {claim.options.name}", error, now)
        claim.last_error = error
        claim.failures += 1
        return self._requests.random.uniform(0.5, 1.0) * min(_MAX_PAUSE, 0.1 * claim.failures)

    def _queue_again(self, claim: Claim, error: LeaseholdError, now: float) -> None:
        self._withdraw(claim, now)
        claim.phase, claim.id, claim.tenure = Phase.ACQUIRING, None, None
        self._schedule(claim, max(now + self._record_failure(claim, error, now), claim.next_acquire_at), now)

    def _timeout_error(self, claim: Claim) -> LeaseholdError:
        errors = [self._requests.error_of(claim.request) if claim.request else None, claim.last_error]
        return max(filter(None, errors), key=rank, default=self._held_error(claim))

    @staticmethod
    def _held_error(claim: Claim) -> LeaseholdError:
        name = claim.options.name
        return HeldError(
            "held",
            f"{name} was not granted within {claim.options.wait:g} s; try again later, or wait longer",
            {"name": name, "holder": None, "token": None, "remaining_ms": None},
        )

    def _handle_grant(self, claim: Claim, tenure: Tenure, record: RecordState | None, now: float) -> None:
        claim.phase, claim.tenure = Phase.READING, tenure
        self._stop_polling(claim, now)
        self._schedule_renewal(claim, tenure, now)

        def handle_record(result: Result, now: float) -> None:
            claim.request = None
            if result.error is not None and self._can_pass(claim, result.error) and now < claim.give_up_at:
                self.cleanups.release(claim, now)
                self._queue_again(claim, result.error, now)
            elif result.error is not None:
                self._fail(claim, result.error, now)
            elif tenure.ending(now):
                self.lose(claim, "expired_locally", now)
            else:
                tenure.record, tenure.record_version = result.value
                ticket, claim.ticket, claim.phase = claim.ticket, None, Phase.HELD
                self._update_exit_time(claim)
                self._effects.append(Completed(ticket, tenure))

        if record is None:
            claim.request = read_record(self._requests, claim, now + claim.options.timeout, handle_record)
        else:
            handle_record(Result(record, None, now), now)

    # Renewing

    def _schedule_renewal(self, claim: Claim, tenure: Tenure, now: float) -> None:
        ttl = claim.options.ttl
        # Never renew again at once, whatever validity the node reports.
        self._schedule(claim, max(tenure.valid_until + claim.exit_margin - ttl * 2 / 3, now + ttl / 20), now)
        tenure.expect_renewal(claim.due_at)
        self._update_exit_time(claim)

    def _update_exit_time(self, claim: Claim) -> None:
        if claim.exit_margin and claim.tenure and claim.phase is Phase.HELD and claim.early_loss_ticket is None:
            due_at = claim.tenure.valid_until + claim.options.work.loss_delay
            self._exit_timers.set(claim, due_at + claim.exit_margin / 2)
            self._kill_timers.set(claim, due_at + claim.exit_margin)

    def _discard_exit_time(self, claim: Claim) -> None:
        self._exit_timers.discard(claim)
        self._kill_timers.discard(claim)

    def _renew(self, claims: list[Claim], now: float) -> None:
        for claim in claims:
            self._schedule(claim, math.inf, now)
        # The limit of a waiter's request must not depend on the validity of a holder, nor the reverse.
        renew_together(self._requests, [claim for claim in claims if claim.tenure], self._handle_held_batch, now)
        renew_together(self._requests, [claim for claim in claims if not claim.tenure], self._handle_waiting_batch, now)

    def _handle_held_batch(self, answers: list[tuple[Claim, Status | None]], result: Result, now: float) -> None:
        answers = [answer for answer in answers if answer[0].phase in (Phase.HELD, Phase.READING)]
        if result.error and (names := [claim.options.name for claim, _ in answers if not claim.is_left_to_expire]):
            others = f" and {len(names) - 1} more leases" if len(names) > 1 else ""
            self._effects.append(Notice(f"cannot renew {names[0]}{others}: {result.error}"))
        for claim, status in answers:
            if claim.tenure:
                self._handle_renewal(claim, claim.tenure, status or Status(), result.started_at, now)

    def _handle_waiting_batch(self, answers: list[tuple[Claim, Status | None]], result: Result, now: float) -> None:
        for claim, status in answers:
            if claim in self._overflow and status is not None:
                self._handle_status(claim, status, result.started_at, now)
            elif claim in self._overflow:
                claim.last_error = result.error
                self._schedule(claim, now + claim.hold / 3, now)

    def _handle_renewal(self, claim: Claim, tenure: Tenure, status: Status, started_at: float, now: float) -> None:
        reason = status.error and end_reason(status.error)
        if status.token is not None:
            tenure.extend(validity_end(claim, status, started_at), now)
            self._schedule_renewal(claim, tenure, now)
        elif status.error and reason:
            self.handle_end(claim, status.error, started_at, now)
        elif status.error and status.error.code in ("denied", "unauthenticated"):
            # The lease stays held until its time has passed, but cannot be renewed.
            self.lose(claim, "unauthorized", now, tenure.valid_until)
        else:
            tenure.record_failure({}, now)
            self._schedule(claim, now + claim.silence / 2, now)

    # Ending

    def _fail(self, claim: Claim, error: BaseException, now: float) -> None:
        self._effects.append(Completed(claim.ticket, error=error))
        self._remove(claim, now)

    def _remove(self, claim: Claim, now: float) -> None:
        if claim in self._claims:
            del self._claims[claim]
            for key in claim.owner_keys:
                del self._by_owner[key][claim]
                if not self._by_owner[key]:
                    del self._by_owner[key]
        self._discard_exit_time(claim)
        self._stop_operation(claim, now)
        self._timers.discard(claim)
        self._joinable.discard(claim)
        self._withdraw(claim, now)
        self.cleanups.release(claim, now)
        claim.phase, claim.ticket, claim.early_loss_ticket = Phase.CLOSED, None, None
        # The context refers to the claim. Without such cycles, the garbage collector has less to do.
        claim.context = claim.loss_ticket = claim.revocation_ticket = None

    def _withdraw(self, claim: Claim, now: float) -> None:
        self._stop_polling(claim, now)
        request, claim.request = claim.request, None
        if request is not None:
            self._requests.withdraw(request)
            if request.may_take_effect:
                self.cleanups.cancel(request, claim.options.name, claim.options.ttl, now, claim)
