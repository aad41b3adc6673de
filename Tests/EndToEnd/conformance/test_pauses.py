"""Rules 9, 17, 18 and 32 during `leasehold pause`."""

import time

import pytest

from harness.driver import TIMEOUT
from harness.timing import wait_for

#: How many seconds after the end of a pause a call may continue. A retry takes at most 2 s.
DELAY = 8


def pause(lab, *flags, prefix=None):
    """Returns the author of the pause."""
    lab.line.value(None, "pause", prefix or lab.name, "--note", "new disks", *flags)
    return next(each["by"] for each in lab.lease(prefix)["pauses"] if each["note"])


def resume(lab):
    lab.line.value(None, "resume", lab.name)


def check_paused(call, author):
    error = call.error("paused")
    assert (error["class"], error["by"], error["note"]) == ("busy", author, "new disks")
    assert author in error["message"] and "new disks" in error["message"], error


@pytest.mark.short
@pytest.mark.for_run
@pytest.mark.parametrize("wait", [0, 2])
@pytest.mark.parametrize("op", ["hold", "job"])
def test_rule09_call_that_ends_during_a_pause_names_its_author(lab, op, wait):
    author = pause(lab)
    keys = {"names": [lab.name]} if op == "hold" else {"name": lab.name, "once_for": "2026-Q4"}
    # In Go, a job without a wait has the default one.
    call = lab.start().send(op, ttl_ms=60_000, wait_ms=wait * 1000 or int(op == "job"), **keys)
    check_paused(call, author)
    assert wait - 0.1 < call.duration < wait + DELAY, "the call has not kept its limit"
    lab.wait_for_claims(0)


@pytest.mark.for_run
def test_rule09_wait_that_began_before_a_pause_names_the_one_that_ends_last(lab):
    name = f"{lab.name}/held"
    lab.caller().post("acquire", name=name, ttl="10m")
    lab.line.value(None, "pause", lab.name, "--for", "1h")
    call = lab.start().hold(name, wait=5)
    lab.wait_for_claims(1, 1, name=name)
    author = pause(lab, prefix=name)
    check_paused(call, author)


@pytest.mark.short
@pytest.mark.for_run
def test_rule09_waiters_keep_their_order_through_a_pause(lab):
    pause(lab)
    driver, calls = lab.start(), []
    for op, keys in [("hold", {"names": [lab.name], "wait_ms": 600_000}), ("lead", {}), ("job", {"once_for": "2026-Q4"})]:
        calls.append(driver.send(op, name=lab.name, ttl_ms=3000, **keys))
        lab.wait_for_claims(0, len(calls))
    time.sleep(4)
    assert not any(call.tenures or call.done for call in calls), "a call has not waited for longer than its TTL"
    resume(lab)
    for call in calls:
        call.started(seconds=DELAY)
        call.finish()


@pytest.mark.for_run
def test_rule18_worker_that_starts_during_a_pause_works_after_it(lab):
    pause(lab)
    call = lab.start().send("partitions", name=lab.name, count=2, ttl_ms=3000)
    time.sleep(4)
    assert not call.tenures and not call.done, f"the worker has not waited: {call.done}"
    resume(lab)
    call.started(2, seconds=DELAY)


def test_rule17_member_registers_after_a_pause(lab):
    pause(lab)
    call = lab.start().send("register", name=lab.name, ttl_ms=3000, value="address")
    time.sleep(4)
    assert not call.done and not lab.lease()["holders"], f"the member has not waited: {call.done}"
    resume(lab)
    lab.wait_for_claims(1, seconds=DELAY)


def test_rule32_transfer_during_a_pause_keeps_the_lease(lab):
    driver = lab.start()
    lease = driver.send("acquire", name=lab.name, ttl_ms=600_000)
    token = lease.result()["token"]
    waiter = lab.caller().post("acquire", 202, name=lab.name, ttl="10m", wait="forever", block=False)
    author = pause(lab)
    check_paused(lease.send("transfer", claim=waiter["claim"]), author)
    assert [holder["token"] for holder in lab.lease()["holders"]] == [token]


def test_rule32_work_continues_after_a_transfer_that_a_pause_has_refused(lab):
    call = lab.start().hold(lab.name, ttl=3)
    tenure = call.started()
    waiter = lab.caller().post("acquire", 202, name=lab.name, ttl="10m", wait="forever", block=False)
    author = pause(lab)
    check_paused(call.send("transfer", claim=waiter["claim"]), author)
    tenure.check_held(4)
    resume(lab)
    call.send("transfer", claim=waiter["claim"]).result()
    wait_for(lambda: call.done, TIMEOUT, "the end of the work")
    assert [holder["claim"] for holder in lab.lease()["holders"]] == [waiter["claim"]]


def test_rule32_read_shows_the_pauses_of_a_lease(lab):
    driver = lab.start()
    assert driver.send("get", name=f"{lab.name}/a").result()["pauses"] == []
    author = pause(lab, "--for", "1h")
    pauses = driver.send("get", name=f"{lab.name}/a").result()["pauses"]
    assert pauses == [{"prefix": lab.name, "by": author, "note": "new disks"}]
