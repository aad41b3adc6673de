"""Rules 17, 18 and 30: services and partitions."""

import time

import pytest

from harness import processes
from harness.driver import HANG_MS, TIMEOUT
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


def test_rule17_lost_member_counts_against_a_budget(lab, binary):
    survivor, victim = lab.start(), lab.start()
    survivor.send("register", name=lab.name, ttl_ms=600_000, value="survivor")
    wait_for_members(lab, survivor, ["survivor"])
    victim.send("register", name=lab.name, ttl_ms=2000, value="victim")
    wait_for_members(lab, survivor, ["survivor", "victim"])
    victim.kill()
    wait_for_members(lab, survivor, ["survivor"])
    drain = [binary, "acquire", f"{lab.name}-drain", "--ttl", "15s", "--budget-of", lab.name, "--max-unavailable", "1"]
    assert "budget_exceeded" in processes.run([*drain, "--endpoints", lab.cluster.endpoints], 20)[2]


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
@pytest.mark.for_run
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
    drivers = [lab.start() for _ in range(4)]

    def count_tenures(group):
        workers = []
        for driver in drivers:
            workers.append(driver.send("partitions", name=group, count=12, ttl_ms=60_000, steps=False))
            if len(workers) == 1:
                wait_for_shares(workers, [12])
            time.sleep(0.2)
        wait_for_shares(workers, [3, 3, 3, 3])
        return sum(len(worker.tenures) for worker in workers)

    for driver in drivers:
        driver.send("members", name=lab.name).result()
    # A busy machine can put more than 1 s between two joins, and a second round is then right.
    assert any(count_tenures(f"{lab.name}/{number}") == 12 + 9 for number in range(4)), "a partition has moved twice"


@pytest.mark.for_run
def test_rule18_partitions_of_a_killed_or_isolated_worker_are_taken_over(lab):
    driver, proxy = lab.start_behind_proxy(timeout=1)
    survivor, killed, isolated = (join(lab, worker, ttl_ms=3000) for worker in (None, None, driver))
    wait_for_shares([survivor, killed, isolated], [2, 2, 2])
    killed.driver.kill()
    proxy.silence()
    wait_for_shares([survivor, isolated], [0, 6])
    proxy.heal()
    wait_for_shares([survivor, isolated], [3, 3])


@pytest.mark.for_run
def test_rule18_lost_partition_is_acquired_again(lab):
    worker = join(lab, count=1, ttl_ms=3000)
    worker.started()
    lab.line.value(None, "revoke", f"{lab.name}/0")
    worker.started(2)


def test_rule18_worker_ends_when_its_work_fails_or_its_count_differs(lab):
    worker = join(lab, on_error="stop")
    wait_for_shares([worker], [6])
    join(lab, count=7).error("partition_count_mismatch")
    worker.send("fail")
    worker.error("work_failed")
    assert all(tenure.stopped_at for tenure in worker.tenures), "work has outlasted the call"
    assert worker.driver.send("list", prefix=f"{lab.name}/").result()["names"] == []


@pytest.mark.for_run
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


@pytest.mark.for_run
def test_rule18_error_of_work_that_moves_is_only_a_warning(lab):
    first = join(lab, count=2, on_error="stop", finish_ms=300, fail_at_end=True)
    wait_for_shares([first], [2])
    second = join(lab, count=2)
    wait_for_shares([first, second], [1, 1])
    for tenure in first.tenures:
        assert not tenure.interruption, "a move has interrupted work that has a grace"
        if tenure.is_working:
            tenure.check_held(1)
        else:
            first.driver.wait_for_warning(tenure.names[0])
    first.driver.terminate()
    first.result()


@pytest.mark.for_run
def test_rule29_partition_moves_when_its_overdue_work_is_given_up(lab):
    # `run` needs no timeout, because it kills its command at the end of the grace.
    first = join(lab, count=2, ttl_ms=8000, grace_ms=1000, progress_timeout_ms=4000, cleanup_ms=HANG_MS)
    wait_for_shares([first], [2])
    wait_for_shares([first, join(lab, count=2)], [1, 1])
    assert len(first.tenures) == 2, "the partition that stays has been restarted"


def attempts(workers, name):
    return [tenure for worker in workers for tenure in worker.tenures if tenure.names == [name]]


@pytest.mark.for_run
def test_rule30_newcomer_does_not_wait_for_the_regular_renewals(lab):
    first = join(lab, count=2, ttl_ms=600_000)
    wait_for_shares([first], [2])
    wait_for_shares([first, join(lab, count=2)], [1, 1])


@pytest.mark.for_run
def test_rule30_crash_loop_costs_about_one_share(lab):
    healthy = [join(lab, count=12, steps=False) for _ in range(3)]
    wait_for_shares(healthy, [4, 4, 4])
    for _ in range(6):
        crashing = join(lab, count=12, steps=False)
        time.sleep(2)
        crashing.driver.kill()
    # The dead members expire much later.
    wait_for(lambda: sum(len(worker.working) for worker in healthy) >= 9, 10, "work on all shares but one")


@pytest.mark.short
@pytest.mark.for_run(is_short=True)
def test_rule30_failed_partition_runs_again_and_disturbs_no_other(lab):
    worker = join(lab, count=2)
    wait_for_shares([worker], [2])
    worker.send("fail", name=f"{lab.name}/1")
    assert worker.started(3).names == [f"{lab.name}/1"]
    attempts([worker], f"{lab.name}/0")[0].check_held()
    worker.driver.wait_for_warning(f"{lab.name}/1")


@pytest.mark.for_run
def test_rule30_partition_that_always_fails_on_one_worker_reaches_another(lab):
    first = join(lab, count=4)
    wait_for_shares([first], [4])
    # The first worker keeps its lowest partitions.
    broken = join(lab, count=4, fail_names=[f"{lab.name}/3"])
    wait_for(lambda: attempts([broken], f"{lab.name}/3"), TIMEOUT, "the first failure")
    wait_for(
        lambda: f"{lab.name}/3" in first.working and attempts([first], f"{lab.name}/3")[1:],
        TIMEOUT,
        "the move of the failing partition",
    )
    wait_for_shares([first, broken], [1, 3])
    assert len(attempts([broken], f"{lab.name}/2")) == 1, "the worker has not kept its other partition"


@pytest.mark.parametrize("cause", ["progress", "revoke"])
def test_rule30_partition_whose_work_hangs_reaches_another_worker(lab, cause):
    first = join(lab, count=4, ttl_ms=6000)
    wait_for_shares([first], [4])
    hanging = join(lab, count=4, ttl_ms=6000, progress_timeout_ms=3000, grace_ms=1000, cleanup_ms=HANG_MS)
    wait_for_shares([first, hanging], [2, 2])
    name = max(hanging.working)
    if cause == "progress":
        hanging.send("stall", name=name)
    else:
        lab.line.value(None, "revoke", name, "--grace", "1s")
    wait_for(lambda: name in first.working, TIMEOUT, "the move of the hanging partition")
    assert (len(hanging.tenures), len(hanging.working)) == (2, 1), "the worker has not kept its other partition"


@pytest.mark.for_run
def test_rule30_partition_that_fails_everywhere_backs_off_and_disturbs_no_other(lab):
    poisoned = f"{lab.name}/0"
    workers = [join(lab, count=4, steps=False, fail_names=[poisoned]) for _ in range(2)]

    def others():
        return [tenure for worker in workers for tenure in worker.tenures if tenure.is_working and tenure.names != [poisoned]]

    wait_for(lambda: all(len(attempts([worker], poisoned)) >= 3 for worker in workers), TIMEOUT, "failures on both workers")
    # Moves after a join wait for 5 s at most.
    time.sleep(6)
    running = others()
    time.sleep(10)
    assert len(running) == 3 and all(tenure.is_working for tenure in running), "another partition was disturbed"
    # Ten pauses of a worker take more than 55 s.
    assert len(attempts(workers, poisoned)) <= 20, "the workers do not back off"


@pytest.mark.for_run
def test_rule30_group_resumes_after_all_work_has_failed_everywhere(lab):
    names = [f"{lab.name}/{number}" for number in range(4)]
    workers = [join(lab, count=4, fail_names=names) for _ in range(2)]
    wait_for(lambda: all(len(attempts([worker], name)) >= 3 for worker in workers for name in names), 45, "failures everywhere")
    for worker in workers:
        worker.send("recover")
    wait_for(
        lambda: all(any(tenure.is_working and tenure.valid_at > 0 for tenure in attempts(workers, name)) for name in names),
        40,
        "work on all partitions",
    )


def test_rule18_small_groups_spread_over_their_processes(lab):
    def join_groups():
        driver = lab.start()
        return [
            driver.send("partitions", name=f"{lab.name}/{number}", count=1, ttl_ms=60_000, steps=False) for number in range(50)
        ]

    for call in (older := join_groups()):
        call.started()
    younger = join_groups()
    # A fair assignment gives a process fewer than five with a probability of 10^-9.
    wait_for(lambda: sum(len(call.working) for call in younger) >= 5, TIMEOUT, "partitions for the younger process")
    time.sleep(6)
    assert sum(len(call.working) for call in older) >= 5, "all partitions have moved"
