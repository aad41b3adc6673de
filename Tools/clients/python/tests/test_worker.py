"""The decisions of a partition worker, and its timers."""

import math
import random

from leasehold._core.timers import Timers
from leasehold._core.worker import Action, PartitionWorker


def owner_of(*numbers):
    worker = PartitionWorker(random.Random(1))
    worker.handle_assignment(numbers, "1", 0)
    assert worker.next_actions(0) == [(Action.ACQUIRE, number) for number in numbers]
    assert all(worker.handle_grant(number, 0) for number in numbers)
    return worker


def test_workers_that_keep_changing_delay_a_move_by_five_seconds():
    worker = owner_of(0)
    for half_seconds in range(20, 30):
        worker.handle_assignment([], str(half_seconds), half_seconds / 2)
        assert worker.next_actions(half_seconds / 2) == []
    assert (worker.deadline, worker.next_actions(15)) == (15, [(Action.STOP, 0)])


def test_partition_that_returns_within_the_quiet_period_stays():
    worker = owner_of(0)
    worker.handle_assignment([], "2", 10)
    worker.next_actions(10)
    worker.handle_assignment([0], "3", 10.5)
    assert (worker.next_actions(20), worker.deadline) == ([], math.inf)


def test_wait_is_given_up_at_once_and_its_grant_starts_no_work():
    worker = PartitionWorker(random.Random(1))
    worker.handle_assignment([0], "1", 0)
    worker.next_actions(0)
    worker.handle_assignment([], "2", 0.1)
    assert (worker.next_actions(0.1), worker.handle_grant(0, 0.1)) == ([(Action.STOP, 0)], False)


def test_shifting_target_pauses_acquires_for_longer_each_time():
    worker, now, pauses = owner_of(), 0, []
    for number in range(12):
        worker.handle_assignment([number], "1", now)
        assert (Action.ACQUIRE, number) not in worker.next_actions(now)
        pauses.append(worker.deadline - now)
        now = worker.deadline
        assert worker.next_actions(now) == [(Action.ACQUIRE, number)]
    assert pauses[0] <= 0.02 and 2.5 <= pauses[-1] <= 5


def test_work_that_returns_runs_again_after_a_pause():
    worker = owner_of(0)
    worker.handle_end(0, 1)
    assert (worker.next_actions(1), worker.next_actions(1.1)) == ([], [(Action.ACQUIRE, 0)])


def fail(worker, now):
    """Lets partition 5 fail, and returns when it is acquired again."""
    worker.handle_end(5, now, has_failed=True)
    while not worker.next_actions(now):
        now = worker.deadline
    assert worker.handle_grant(5, now)
    return now


def test_failing_partition_backs_off_and_is_declined_until_it_works():
    worker, now = owner_of(0, 5), 0
    for failures in range(1, 12):
        before, now, limit = now, fail(worker, now), min(0.1 * 2**failures, 30)
        assert limit / 2 <= now - before <= limit
        assert worker.declined == (b"20" if failures >= 3 else b"")
    assert (worker.deadline, worker.next_actions(now + 30), worker.declined) == (now + 30, [], b"")
    assert (fail(worker, now + 31) <= now + 31.2, worker.declined) == (True, b"")


def test_hanging_partition_is_declined_until_a_minute_after_its_return():
    worker = owner_of(0)
    for _ in range(2):
        worker.handle_hang(0, 1)
    worker.handle_assignment([], "2", 2)
    worker.next_actions(1000)
    worker.handle_end(0, 1000)
    assert (worker.next_actions(1059), worker.declined) == ([], b"1")
    assert (worker.next_actions(1060), worker.declined) == ([], b"")


def test_stop_ignores_the_quiet_period():
    worker = owner_of(0, 1)
    worker.stop(0)
    assert worker.next_actions(0) == [(Action.STOP, 0), (Action.STOP, 1)]


def test_replaced_timers_do_not_accumulate():
    timers = Timers()
    timers.set("first", 1)
    for time in range(2, 10_000):
        timers.set("moving", time)
    assert len(timers._heap) < 300
    assert (timers.take_due(9998), timers.take_due(9999)) == (["first"], ["moving"])
