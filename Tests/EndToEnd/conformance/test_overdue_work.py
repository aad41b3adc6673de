"""Rule 29: the lease of work that does not return after a stop is renewed until it does."""

import os
import re
import sys
import threading
import time

import pytest

from harness import libraries, processes
from harness.conformance import Lab
from harness.driver import HANG_MS, TIMEOUT, Call, Driver, Tenure
from harness.fault_proxy import Fault
from harness.paths import PYTHON_CLIENT
from harness.timing import wait_for

TTL_MS = 3000
#: Work that uses up its grace, and is overdue 1.2 s after the stop. Its `cleanup_ms` count from the end of the grace.
SLOW = {"ttl_ms": TTL_MS, "grace_ms": 200, "finish_ms": HANG_MS}
#: Without renewals, the lease of overdue work would expire before this cleanup ends.
CLEANUP_MS = 1000 + TTL_MS + 1500


def start_work(lab: Lab, driver: Driver, op: str = "hold", **keys: object) -> tuple[Call, str]:
    """Starts slow work. Returns its call, and the name of its lease."""
    own_keys = {
        "hold": {"names": [lab.name]},
        "lead": {"name": lab.name},
        "job": {"name": lab.name, "once_for": "once"},
        "partitions": {"name": lab.name, "count": 1},
    }
    call = driver.send(op, **(own_keys[op] | SLOW | keys))
    return call, call.started().names[0]


def overdue_warnings(driver: Driver) -> list[str]:
    return [message for message in driver.messages if "overdue" in message and "until it returns" in message]


def other_warnings(driver: Driver, words: str = "") -> list[str]:
    return [message for message in list(driver.messages) if words in message and message not in overdue_warnings(driver)]


def check_kept_until_return(lab: Lab, tenure: Tenure, name: str) -> None:
    """Checks that the cluster has one holder until the work returns, and that a release follows."""

    def has_returned() -> bool:
        tokens = [int(holder["token"]) for holder in lab.lease(name)["holders"]]
        if token not in tokens:
            # The release can overtake the report of the driver.
            time.sleep(0.2)
            assert tenure.stopped_at, "the lease has ended while its work was running"
        return bool(tenure.stopped_at)

    token = tenure.tokens[tenure.names.index(name)]
    wait_for(has_returned, TIMEOUT, "the return of the work", interval=0.1)
    assert wait_for(lambda: lab.end_reasons(name), TIMEOUT, "the end of the lease") == ["released"], "the lease was not released"


@pytest.mark.short
def test_rule29_overdue_work_sees_a_loss_but_its_lease_is_renewed(lab: Lab) -> None:
    def expires_at() -> float:
        holders = lab.lease()["holders"]
        assert holders, "the lease was not renewed after close"
        return time.monotonic() + holders[0]["remaining_ms"] / 1000

    driver = lab.start()
    call, name = start_work(lab, driver, grace_ms=50, cleanup_ms=3200)
    driver.send("close").result()
    before = expires_at()
    call.check_unusable()
    wait_for(lambda: expires_at() > before + 0.5, TIMEOUT, "a renewal after close", interval=0.05)
    check_kept_until_return(lab, call.started(), name)
    assert call.error("lost")["reason"] == "hung"
    assert len(overdue_warnings(driver)) == 1 and not other_warnings(driver), f"not one warning: {driver.messages}"


@pytest.mark.parametrize("op", ["hold", "lead", "job", "partitions"])
def test_rule29_lease_is_renewed_after_close_until_the_work_returns(lab: Lab, op: str) -> None:
    driver = lab.start()
    call, name = start_work(lab, driver, op, cleanup_ms=CLEANUP_MS, save_at_end="late", on_loss="call")
    close = driver.send("close")
    close.result()
    assert close.duration > 1.15 and not call.started().stopped_at, f"close has waited for {close.duration:.1f} s"
    call.send("save", content="overdue").result()
    assert call.send("save", content="second").error("lost")["reason"] == "hung"
    check_kept_until_return(lab, call.started(), name)
    call.ended()
    if op in ("hold", "job"):
        assert call.error("lost")["reason"] == "hung"
    assert [event["reason"] for event in call.handled_losses] == ["hung"], "the function was not called once"
    assert lab.record() == "overdue", "overdue work has not saved exactly once"
    if op == "job":
        lab.start().send("job", name=lab.name, once_for="once").started()


@pytest.mark.parametrize("op", ["hold", "lead", "job", "partitions"])
def test_rule29_process_releases_the_lease_of_overdue_work_before_it_ends(lab: Lab, op: str) -> None:
    driver = lab.start()
    call, name = start_work(lab, driver, op, cleanup_ms=CLEANUP_MS)
    driver.terminate()
    assert call.started().stopped_at, "the driver has not waited for its work"
    assert lab.end_reasons(name) == ["released"], "the lease was not released"


@pytest.mark.not_for("threads", reason="only closing the client cancels the call of another thread")
@pytest.mark.parametrize("op", ["lead", "job", "partitions"])
def test_rule29_lease_is_renewed_after_a_cancellation_until_the_work_returns(lab: Lab, op: str) -> None:
    call, name = start_work(lab, lab.start(), op, cleanup_ms=CLEANUP_MS)
    call.send("cancel")
    check_kept_until_return(lab, call.started(), name)


def test_rule29_work_without_a_grace_is_overdue_after_10_seconds_and_keeps_its_lease(lab: Lab) -> None:
    driver = lab.start()
    call = driver.hold(lab.name, ttl=TTL_MS / 1000, cleanup_ms=9000 + CLEANUP_MS)
    tenure = call.started()
    close = driver.send("close")
    assert 9.9 < close.duration < 14, f"close has waited for {close.duration:.1f} s"
    driver.wait_for_warning("overdue")
    call.check_unusable()
    check_kept_until_return(lab, tenure, lab.name)
    assert call.error("lost")["reason"] == "hung"


def test_rule29_rebalance_waits_for_overdue_work(lab: Lab) -> None:
    first, _ = start_work(lab, lab.start(), "partitions", count=2, cleanup_ms=CLEANUP_MS)
    first.started(2)
    successor = lab.start().send("partitions", name=lab.name, count=2).started()
    (moved,) = (tenure for tenure in first.tenures if tenure.names == successor.names)
    wait_for(lambda: moved.stopped_at, TIMEOUT, "the return of the work")
    assert moved.stopped_at < successor.started_at, "two workers have worked on one partition"
    assert lab.end_reasons(moved.names[0]) == ["released"]
    assert len(first.tenures) == 2 and len(first.working) == 1, "the partition that stays was disturbed"
    assert moved.names[0] in overdue_warnings(first.driver)[0]


def test_rule29_all_leases_of_overdue_work_are_renewed(lab: Lab) -> None:
    driver, names = lab.start(), [f"{lab.name}/a", f"{lab.name}/b"]
    call, _ = start_work(lab, driver, names=names, cleanup_ms=CLEANUP_MS)
    driver.send("close").result()
    for name in names:
        check_kept_until_return(lab, call.started(), name)


def test_rule29_loss_of_one_lease_does_not_end_the_renewals_of_the_others(lab: Lab) -> None:
    revoked, kept = f"{lab.name}/a", f"{lab.name}/b"
    call, _ = start_work(lab, lab.start(), names=[revoked, kept], cleanup_ms=CLEANUP_MS + 1000, on_loss="call")
    lab.line.value(None, "revoke", revoked)
    check_kept_until_return(lab, call.started(), kept)
    call.error("lost")
    assert [event["reason"] for event in call.handled_losses] == ["revoked"], "the function was not called once"


def check_given_up(call: Call, words: str) -> None:
    """Checks the reports about overdue work whose renewals have ended, and which still runs."""
    wait_for(lambda: other_warnings(call.driver, words), TIMEOUT, f"a warning of the loss with {words!r}")
    assert len(other_warnings(call.driver, words)) == 1, f"the loss was not logged once: {call.driver.messages}"
    assert [event["reason"] for event in call.handled_losses] == ["hung"], "the function was not called once"
    assert call.driver.process.poll() is None and not call.done


@pytest.mark.parametrize("op", ["hold", "lead", "job", "partitions"])
def test_rule29_progress_timeout_ends_the_renewals_of_overdue_work(lab: Lab, op: str) -> None:
    driver = lab.start()
    call, name = start_work(lab, driver, op, cleanup_ms=HANG_MS, progress_timeout_ms=5000, on_loss="call")
    driver.send("close").result()
    lab.wait_for_claims(0, name=name)
    seconds = time.monotonic() - call.started().valid_at
    # The last renewal precedes the timeout by a third of the TTL at most.
    assert 6.5 < seconds < 11, f"the lease has ended {seconds:.1f} s after the last progress"
    assert lab.end_reasons(name) == ["expired"], "the lease of running work was released"
    check_given_up(call, "hung")


def test_rule29_progress_timeout_in_the_second_after_the_grace_does_not_hasten_the_hang(lab: Lab) -> None:
    driver = lab.start()
    call, _ = start_work(lab, driver, cleanup_ms=HANG_MS, progress_timeout_ms=700, on_loss="call")
    close = driver.send("close")
    lab.wait_for_claims(0)
    assert lab.end_reasons() == ["expired"], "the lease of running work was released"
    (loss,) = call.handled_losses
    assert loss["reason"] == "hung" and loss["time"] - close.sent_at > 1.15, "the hang was reported early"


def test_rule29_check_and_save_that_fail_are_no_progress(lab: Lab) -> None:
    def has_expired() -> bool:
        call.check_unusable()
        call.send("save", content="overdue").error("lost")
        return not lab.lease()["holders"]

    driver = lab.start()
    call, _ = start_work(lab, driver, cleanup_ms=HANG_MS, progress_timeout_ms=3000)
    driver.send("close").result()
    call.send("save", content="first").result()
    wait_for(has_expired, 12, "the expiration in spite of failing checks", interval=0.1)


def test_rule29_revocation_ends_the_renewals_of_overdue_work(lab: Lab) -> None:
    driver = lab.start()
    call, _ = start_work(lab, driver, cleanup_ms=HANG_MS, on_loss="call")
    rival = lab.queue_rival()
    driver.send("close").result()
    lab.line.value(None, "revoke", lab.name)
    rival.started()
    check_given_up(call, "revoked")


def test_rule29_lease_of_overdue_work_expires_in_an_outage_and_is_not_revived(lab: Lab) -> None:
    driver, proxy = lab.start_behind_proxy()
    call, _ = start_work(lab, driver, cleanup_ms=HANG_MS, on_loss="call")
    driver.send("close").result()
    proxy.refuse()
    lab.wait_for_claims(0)
    proxy.heal()
    time.sleep(1)
    count = len(proxy.requests)
    time.sleep(TTL_MS / 1000)
    assert not any(request.mentions(lab.name) for request in proxy.requests[count:]), "the client renews an expired lease"
    assert not lab.lease()["holders"] and lab.end_reasons() == ["expired"]
    check_given_up(call, "no node answered")


def test_rule29_warning_of_overdue_work_is_repeated_at_growing_intervals(lab: Lab) -> None:
    def time_of_warning(number: int) -> float:
        wait_for(lambda: len(overdue_warnings(driver)) >= number, TIMEOUT, f"warning {number} of overdue work")
        return time.monotonic()

    driver = lab.start()
    start_work(lab, driver, ttl_ms=60_000, cleanup_ms=HANG_MS)
    driver.send("close")
    first, second, third = map(time_of_warning, (1, 2, 3))
    intervals = second - first, third - second
    assert 8 < intervals[0] < 13 and 18 < intervals[1] < 23, f"the intervals of the warning are {intervals}"
    for warning in overdue_warnings(driver):
        assert lab.name in warning and re.search("(?i)progress_?timeout", warning), f"the warning is incomplete: {warning}"
    assert not other_warnings(driver), "overdue work has caused other warnings"


def test_rule29_loss_policy_can_end_overdue_work(lab: Lab) -> None:
    driver = lab.start()
    start_work(lab, driver, cleanup_ms=HANG_MS, on_loss="exit")
    close = driver.send("close")
    assert driver.process.wait(TIMEOUT) == 79
    seconds = time.monotonic() - close.sent_at
    assert 1.15 < seconds < 6, f"the process has ended after {seconds:.1f} s"


# A driver waits for its work, so these programs abandon theirs. They live for longer than a TTL after `close`.
# In Go and Swift, the end of `main` always ends the process.
PYTHON_PROGRAM = """
import os, threading, time, leasehold
client, started = leasehold.Client(), threading.Event()
work = lambda lease: (started.set(), threading.Event().wait())
threading.Thread(target=client.lead, args=[os.environ["NAME"], work], kwargs={"ttl": 3, "grace": 0.1}, daemon=True).start()
started.wait()
client.close()
time.sleep(4)
"""
NODE_PROGRAM = """
const client = new (require("leasehold").Client)();
new Promise((started) => client.lead(process.env.NAME, { ttlMs: 3000, graceMs: 100 }, () => new Promise(() => started())))
  .then(() => client.close())
  .then(() => setTimeout(() => {}, 4000));
"""


@pytest.mark.not_for("swift", "golang", "asyncio", "other", reason="the test has no program for them")
def test_rule29_renewals_of_overdue_work_keep_no_process_alive(lab: Lab) -> None:
    variables = {"NAME": lab.name, "LEASEHOLD_ENDPOINTS": ",".join(f"http://{address}" for address in lab.addresses())}
    if lab.library.name == "typescript":
        command, variables["NODE_PATH"] = [lab.library.command[0], "-e", NODE_PROGRAM], str(libraries.node_modules())
    else:
        command, variables["PYTHONPATH"] = [sys.executable, "-c", PYTHON_PROGRAM], str(PYTHON_CLIENT)
    status, _, error = processes.run(command, TIMEOUT, env=os.environ | variables)
    assert status == 0, error
    assert lab.lease()["holders"], "the lease was not renewed while the process lived"
    lab.wait_for_claims(0)
    assert lab.end_reasons() == ["expired"], "the lease of running work was released"


@pytest.mark.not_for("swift", reason="during a shutdown, its saves wait for only a second")
def test_rule27_save_after_the_grace_outlasts_the_second_in_which_the_work_becomes_overdue(lab: Lab) -> None:
    driver, proxy = lab.start_behind_proxy(timeout=TIMEOUT)
    call, _ = start_work(lab, driver, ttl_ms=60_000, cleanup_ms=HANG_MS)
    driver.send("close")
    call.started().wait_for_interruption()
    arrival = threading.Event()
    proxy.rule = lambda request: Fault(delay=arrival)
    save = call.send("save", content="late")
    driver.wait_for_warning("overdue")
    arrival.set()
    save.result()
    assert lab.record() == "late"


def test_rule27_overdue_work_cannot_save_after_its_renewals_have_ended(lab: Lab) -> None:
    driver = lab.start()
    call, _ = start_work(lab, driver, ttl_ms=60_000, cleanup_ms=HANG_MS, progress_timeout_ms=2000)
    driver.send("close").result()
    wait_for(lambda: other_warnings(driver, "hung"), TIMEOUT, "the hang")
    call.send("save", content="hung").error("lost")
    assert lab.record() is None, "work that hangs has saved its record"
