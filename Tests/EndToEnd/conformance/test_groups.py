"""Rules 17 and 18: services and partitions."""

import time

import pytest

from harness.driver import TIMEOUT
from harness.timing import wait_for


def wait_for_members(lab, reader, values, what=None):
    what = what or f"the members {values}"
    wait_for(lambda: reader.send("members", name=lab.name).result()["values"] == values, TIMEOUT, what)


@pytest.mark.short
def test_rule17_members_are_found_until_their_work_ends(lab):
    driver = lab.start()
    first = driver.send("register", name=lab.name, ttl_ms=600_000, value="first")
    wait_for_members(lab, driver, ["first"])
    driver.send("register", name=lab.name, ttl_ms=600_000, value="second")
    wait_for_members(lab, driver, ["first", "second"])
    first.finish()
    wait_for_members(lab, driver, ["second"])
    driver.terminate()
    lab.wait_for_claims(0)


def test_rule17_member_works_through_outages_and_returns_with_its_latest_value(lab):
    (driver, proxy), reader = lab.start_behind_proxy(timeout=1), lab.start()
    proxy.refuse()
    call = driver.send("register", name=lab.name, ttl_ms=2000, value="first")
    call.started()
    time.sleep(2)
    proxy.heal()
    wait_for_members(lab, reader, ["first"])
    call.send("update", value="latest").result()
    wait_for_members(lab, reader, ["latest"])
    proxy.refuse()
    wait_for_members(lab, reader, [])
    proxy.heal()
    wait_for_members(lab, reader, ["latest"], "the return of the member with its latest value")
    call.finish()


def test_rule17_invalid_registration_ends_the_call(lab):
    lab.caller().post("acquire", name=lab.name, ttl="10m")
    lab.start().send("register", name=lab.name, ttl_ms=10_000, value="address").error("capacity_mismatch")


def join(lab, driver=None, count=6, ttl_ms=60_000, **keys):
    return (driver or lab.start()).send("partitions", name=lab.name, count=count, ttl_ms=ttl_ms, **keys)


def wait_for_shares(workers, shares):
    def are_even():
        owned = [worker.working for worker in workers]
        return sorted(map(len, owned)) == shares and len(set().union(*owned)) == sum(shares)

    wait_for(are_even, TIMEOUT, f"shares of {shares} partitions")


@pytest.mark.short
def test_rule18_partitions_move_with_their_records(lab):
    first = join(lab, cleanup_ms=100, save_at_end="moved")
    wait_for_shares([first], [6])
    second = join(lab)
    wait_for_shares([first, second], [3, 3])
    assert [tenure.records for tenure in second.tenures] == [["moved"]] * 3, "a partition has moved without its record"
    assert len(first.tenures) == 6, "a partition that stays has been restarted"
    first.driver.terminate()
    wait_for_shares([second], [6])
    assert [tenure.records for tenure in second.tenures] == [["moved"]] * 6
    assert {tenure.interruption["reason"] for tenure in first.tenures} == {None}, "a move is no loss"


def test_rule18_workers_that_join_together_cause_one_round_of_moves(lab):
    first = join(lab, count=12)
    wait_for_shares([first], [12])
    drivers = [lab.start() for _ in range(3)]
    workers = [first]
    for driver in drivers:
        workers.append(join(lab, driver, count=12))
        time.sleep(0.2)
    wait_for_shares(workers, [3, 3, 3, 3])
    assert sum(len(worker.tenures) for worker in workers) == 12 + 9, "a partition has moved twice"


def test_rule18_partitions_of_a_killed_or_isolated_worker_are_taken_over(lab):
    driver, proxy = lab.start_behind_proxy(timeout=1)
    survivor, killed, isolated = (join(lab, worker, ttl_ms=3000) for worker in (None, None, driver))
    wait_for_shares([survivor, killed, isolated], [2, 2, 2])
    killed.driver.kill()
    proxy.silence()
    wait_for_shares([survivor, isolated], [0, 6])
    proxy.heal()
    wait_for_shares([survivor, isolated], [3, 3])


def test_rule18_lost_partition_is_acquired_again(lab):
    worker = join(lab, count=1, ttl_ms=3000)
    worker.started()
    lab.line.value(None, "revoke", f"{lab.name}/0")
    worker.started(2)


def test_rule18_worker_ends_when_its_work_fails_or_its_count_differs(lab):
    worker = join(lab)
    wait_for_shares([worker], [6])
    join(lab, count=7).error("partition_count_mismatch")
    worker.send("fail")
    worker.error("work_failed")
    assert all(tenure.stopped_at for tenure in worker.tenures), "work has outlasted the call"
    assert worker.driver.send("list", prefix=f"{lab.name}/").result()["names"] == []


def test_rule18_partition_that_is_used_as_a_service_ends_no_worker(lab):
    caller = lab.caller()
    stray = caller.post("acquire", name=f"{lab.name}/0", ttl="10m", capacity="unlimited")
    worker = join(lab, count=2)
    wait_for(lambda: worker.tenures or worker.done, TIMEOUT, "the other partition")
    time.sleep(1)
    assert not worker.done, f"the worker has ended: {worker.done}"
    wait_for_shares([worker], [1])
    caller.post("release", name=stray["name"], claim=stray["claim"])
    wait_for_shares([worker], [2])
