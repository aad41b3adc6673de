"""Takes part in a partition group. `PartitionWorker` decides, and this module makes its requests."""

from __future__ import annotations

import collections
import functools
import random
from typing import Any, NamedTuple

from .claim import Options, WorkOptions
from .core import Core
from .errors import LeaseholdError, LeaseLostError
from .hold import Hold, WorkState
from .membership import Membership
from .messages import Changed, Notice, Response, encode_json, format_duration, path_with_query
from .requests import MAX_SILENCE, Request, Result
from .tenure import Tenure
from .timers import backoff
from .worker import Action, PartitionWorker

#: For how many seconds a node may hold the read of an assignment. A silent node delays a move for that long.
_READ_WAIT = 5.0


class Assignment(NamedTuple):
    """What a worker should own."""

    partitions: list[int]
    workers_version: str
    version: str
    log_index: int
    #: Changes when the cluster wants to know which workers still run.
    roll_call: str | None


class PartitionHold(Hold):
    """The lease of a partition. Its group starts it, and the caller's work adopts it after the grant."""

    def __init__(self, number: int, options: Options, group: Group) -> None:
        super().__init__([options.name], options)
        self.number = number
        self._group = group

    def adopt(self, now: float) -> None:
        self.core.claims.adopt(self.claims[0], self.caller)
        self._expect_progress(now)

    def end(self, now: float) -> None:
        super().end(now)
        self._group.handle_end(self, now)

    def _handle_hang(self, now: float) -> None:
        if not self.has_ended:
            self._group.handle_hang(self, now)


class Group(Membership):
    """One worker. The caller starts the work of each element of `grants`, and ends its hold afterwards."""

    core: Core
    _update_pause = 1.0

    def __init__(self, options: Options, count: int, worker_id: int) -> None:
        """The options are those of each partition, with the name of the group."""
        self.name, self._count, self._worker_id = options.name, count, worker_id
        self._partition_options = options._replace(worker=(worker_id, count), was_accepted=True)
        super().__init__(
            self._partition_options._replace(
                name=f"{self.name}/workers", capacity="unlimited", wait=0.0, work=WorkOptions()
            )
        )
        self.on_loss = options.work.on_loss
        #: The hang that has stopped the worker. Any thread can read it.
        self.hang: LeaseLostError | None = None
        #: The partitions whose work should start. The caller's thread removes them.
        self.grants: collections.deque[PartitionHold] = collections.deque()
        self._worker = PartitionWorker(random.Random(worker_id))
        self._holds: dict[int, PartitionHold] = {}
        self._read: Request | None = None
        self._read_failures = 0
        self._version: str | None = None
        self._roll_call: str | None = None
        self._min_index = 0

    def end(self, now: float) -> None:
        # The others learn of the departure first, so that they wait in the queues when the partitions are released.
        super().end(now)
        self._stop_reading()
        self._worker.stop(now)
        self._act(now)

    def _ends_work(self, error: LeaseholdError) -> bool:
        return error.error_class == "final" or super()._ends_work(error)

    # The assignment

    def _handle_registration(self, tenure: Tenure, now: float) -> None:
        super()._handle_registration(tenure, now)
        # A new claim may be from a cluster that has replaced the old one, so its index may be lower.
        self._min_index, self._version, self._roll_call = int(tenure.claim_id[1:]), None, None
        self._stop_reading()
        self._read_assignment(now)

    def _stop_reading(self) -> None:
        self.core.timers.discard(self._read_assignment)
        if self._read is not None:
            self.core.requests.withdraw(self._read)

    def _read_assignment(self, now: float) -> None:
        def path(wait: float) -> str:
            return path_with_query(
                "assignments",
                name=self.name,
                worker=self._worker_id,
                version=self._version,
                min_index=self._min_index,
                wait=format_duration(wait),
            )

        # A retry is hardly held, so that a second silent node is noticed quickly.
        silence, hold = min(MAX_SILENCE, self.options.ttl / 10), _READ_WAIT if self._version else 0.0
        self._read = self.core.requests.submit(
            Request(
                "GET",
                path(_READ_WAIT),
                None,
                now + hold + self.options.timeout,
                self._handle_read,
                self._parse,
                silence=silence,
                hold=hold,
                retry_path=path(silence / 2),
                lane=None,
            )
        )

    def _parse(self, response: Response) -> Assignment:
        answer = response.json()
        partitions = [int(number) for number in answer["assigned"]]
        # While the group has no worker and no owner, it can get another count.
        partitions = [number for number in partitions if 0 <= number < self._count]
        return Assignment(
            partitions,
            str(answer["workers_version"]),
            str(int(answer["version"])),
            int(answer["index"]),
            answer.get("roll_call"),
        )

    def _handle_read(self, result: Result, now: float) -> None:
        if result.error is not None and result.error.error_class == "final":
            return self.interrupt(result.error, now)
        if result.error is not None:
            self.log.warn(self.core.effects, f"cannot read the assignment of {self.name}", result.error, now)
            self._read_failures += 1
            next_read_at = now + backoff(self.core.requests.random, self._read_failures, 0.1, 2.0)
        elif result.value.log_index < self._min_index or result.value.version == self._version:
            # A node may answer before the wait has passed.
            self._read_failures, next_read_at = 0, result.started_at + _READ_WAIT / 10
        else:
            partitions, workers_version, self._version, self._min_index, roll_call = result.value
            self._answer_roll_call(roll_call, now)
            self._read_failures, next_read_at = 0, now
            self._worker.handle_assignment(partitions, workers_version, now)
            self._act(now)
        self.core.timers.set(self._read_assignment, next_read_at)

    def _answer_roll_call(self, roll_call: str | None, now: float) -> None:
        if roll_call not in (None, self._roll_call) and self.tenure is not None:
            self._roll_call, claim = roll_call, self.claims[0]
            body = encode_json({"name": claim.options.name, "claim": claim.id})
            # If this fails, the next regular renewal has the same effect.
            self.core.requests.submit(
                Request("POST", "renew", body, now + 2 * MAX_SILENCE, lambda *_: None, cluster=claim.cluster, lane=None)
            )

    # The partitions

    def _act(self, now: float) -> None:
        for action, number in self._worker.next_actions(now):
            if action is Action.ACQUIRE:
                options = self._partition_options._replace(name=f"{self.name}/{number}")
                hold = self._holds[number] = PartitionHold(number, options, self)
                self.core.start(hold, functools.partial(self._handle_grant, hold), now)
            elif self._holds[number].reference is None:
                # No work has adopted it.
                self.core.end(self._holds[number], 0.0, None, now)
            else:
                self._holds[number].interrupt(LeaseholdError("stopped", f"{self.name}/{number} is given up"), now)
        if self.is_running:
            self.core.timers.set(self._act, self._worker.deadline)
            if self._worker.declined != (self.options.value or b""):
                self.options = self.options._replace(value=self._worker.declined)
                self._publish(now)
        else:
            self.core.timers.discard(self._act)

    def _handle_grant(self, hold: PartitionHold, _: Any, error: BaseException | None, now: float) -> None:
        if hold.has_ended:
            return
        if error is None and self._worker.handle_grant(hold.number, now):
            self.grants.append(hold)
            return self.core.effects.append(Changed(self))
        self.core.end(hold, 0.0, None, now)
        if not isinstance(error, LeaseholdError):
            return
        # One partition that is used as a service would otherwise end every worker in turn.
        if error.error_class == "final" and error.code != "capacity_mismatch":
            self.interrupt(error, now)
        else:
            self.core.effects.append(Notice(f"acquiring {hold.options.name} again: {error}"))

    def handle_hang(self, hold: PartitionHold, now: float) -> None:
        """Declines a partition whose work hangs, or has not returned within its grace after a loss."""
        self._worker.handle_hang(hold.number, now)
        self._continue_after(hold, now)

    def handle_end(self, hold: PartitionHold, now: float) -> None:
        """Plans the next attempt for a partition."""
        del self._holds[hold.number]
        state = hold.outcome.state
        self._worker.handle_end(hold.number, now, state is WorkState.FAILED, state is WorkState.RETURNED)
        self._continue_after(hold, now)

    def _continue_after(self, hold: PartitionHold, now: float) -> None:
        if not self.is_running:
            return
        ending = hold.tenures[0].ending(now) if hold.tenures else None
        # Work that outlives its block can hang after the tenure has ended.
        has_hung = any(cause and cause.reason == "hung" for cause in (ending, hold.loss))
        if hold.options.work.stops_on_error and has_hung:
            self.hang = LeaseLostError(hold.options.name, "hung")
        if self.hang or (hold.options.work.stops_on_error and hold.outcome.has_failed):
            self.interrupt(LeaseholdError("stopped", f"the work of {hold.options.name} has failed"), now)
        else:
            self.core.timers.set(self._act, now)
