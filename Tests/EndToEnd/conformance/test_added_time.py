"""Rule 3: a revocation with a grace postpones the loss by its added time."""

import signal
import time

import pytest

from harness.conformance import Lab
from harness.driver import HANG_MS, TIMEOUT
from harness.timing import wait_for

TTL = 3
#: Work that goes on for as long as the library lets it.
ENDLESS = {"ttl": TTL, "grace_ms": HANG_MS, "finish_ms": HANG_MS}


def revoke(lab, tenure, grace, name=None):
    """Returns when the revocation was sent, once the work has seen it."""
    began = time.monotonic()
    lab.line.value(None, "revoke", name or lab.name, "--grace", grace, "--note", "new disks")
    wait_for(lambda: tenure.stopping_at or tenure.interruption, TIMEOUT, "the stop signal")
    return began


def start_endless_work(lab, driver):
    # The grace of `run` is part of the TTL, and a revocation does not use it.
    return driver.hold(lab.name, **ENDLESS | ({"grace_ms": 500} if lab.library.name == "run" else {}))


@pytest.mark.short
@pytest.mark.for_run(is_short=True)
def test_rule03_revoked_work_finishes_and_saves_within_the_added_time(lab):
    grace = {"grace_ms": 500} if lab.library.name == "run" else {}
    call = lab.start().hold(lab.name, ttl=2, finish_ms=2500, save_at_end="checkpoint", **grace)
    tenure = call.started()
    revoke(lab, tenure, "10m")
    error = call.error("lost")
    assert (error["reason"], error["note"]) == ("revoked", "new disks")
    assert not tenure.interruption, f"the work was interrupted: {tenure.interruption}"
    assert tenure.valid_at > tenure.stopping_at + 2, "the lease was not usable for longer than its TTL"
    assert lab.record() == "checkpoint", "the work could not save"
    lab.wait_for_claims(0)


@pytest.mark.for_run
@pytest.mark.timeout(180)
def test_rule03_revocation_without_a_grace_adds_no_time_to_a_long_ttl(lab: Lab) -> None:
    """At the first renewal, which comes after 75 s, the allowance for drift alone adds 1.5 s."""
    ttl = 240
    options = {"run": {"grace_ms": 500}, "swift": {"grace_ms": HANG_MS, "finish_ms": 1000}}.get(lab.library.name, {})
    call = lab.start().hold(lab.name, ttl=ttl, save_at_end="checkpoint", **{"finish_ms": 50} | options)
    tenure = call.started()
    lab.line.value(None, "revoke", lab.name)
    wait_for(lambda: tenure.stopping_at or tenure.interruption, ttl / 3 + TIMEOUT, "the stop signal", interval=0.1)
    assert call.error("lost")["reason"] == "revoked"
    if lab.library.name == "swift":
        # There, cancelled work can save for as long as the revoked claim is valid.
        assert tenure.interruption, "the revocation has added time, in which the work could finish"
    else:
        assert lab.record() is None, "the revocation has added time, in which the work could save"
    lab.wait_for_claims(0)


def test_rule03_work_without_a_grace_is_interrupted_at_once_and_can_still_save(lab):
    call = lab.start().hold(lab.name, ttl=TTL, cleanup_ms=12_000, save_at_end="checkpoint", on_loss="call")
    tenure = call.started()
    revoke(lab, tenure, "10m")
    # A thread has only `stopping` as its interruption, which has no reason.
    assert tenure.interruption["reason"] == (None if lab.library.name == "threads" else "revoked")
    state = call.send("inspect").result()
    assert state["stopping"] and state["is_valid"] and not call.handled_losses, f"the loss was not postponed: {state}"
    assert call.error("lost")["reason"] == "revoked"
    assert lab.record() == "checkpoint", "the work could not save"
    assert not any("overdue" in message for message in call.driver.messages), "the revocation has made the work overdue"
    wait_for(lambda: call.handled_losses, TIMEOUT, "the call of the function")
    assert [event["reason"] for event in call.handled_losses] == ["revoked"], "the function was not called once"


@pytest.mark.not_for("threads", reason="a thread has no interruption but the loss")
def test_rule03_revoked_work_is_interrupted_after_its_own_grace(lab):
    call = lab.start().hold(lab.name, ttl=TTL, grace_ms=1500, finish_ms=HANG_MS, cleanup_ms=2500, save_at_end="checkpoint")
    tenure = call.started()
    revoke(lab, tenure, "10m")
    interruption = tenure.wait_for_interruption()
    assert (interruption["by"], interruption["reason"]) == ("signal", "revoked")
    assert 1.2 < interruption["time"] - tenure.stopping_at < 5, "the work did not get its grace"
    call.send("save", content="first").result()
    assert call.error("lost")["reason"] == "revoked"
    assert lab.record() == "checkpoint", "the work could not save"


@pytest.mark.for_run
def test_rule03_revoked_work_ends_before_the_next_holder_starts(lab):
    call = start_endless_work(lab, lab.start())
    tenure = call.started()
    rival = lab.queue_rival()
    began = revoke(lab, tenure, "10s")
    assert call.error("lost")["reason"] == "revoked"
    seconds = tenure.valid_at - began
    if lab.library.name == "run":
        assert seconds > 9, f"the command was killed after {seconds:.1f} s"
    else:
        assert seconds > 10 - TTL - 0.5, f"the lease was lost after {seconds:.1f} s"
        assert tenure.interruption["reason"] == "revoked"
        assert tenure.interruption["time"] - began < 9.5, "the work has no time to return after its loss"
    assert rival.started().started_at > tenure.valid_at


@pytest.mark.for_run
def test_rule03_revocation_at_once_ends_the_added_time(lab):
    call = start_endless_work(lab, lab.start())
    tenure = call.started()
    revoke(lab, tenure, "10m")
    tenure.check_held(TTL + 1)
    lab.line.value(None, "revoke", lab.name, "--now")
    began = time.monotonic()
    assert call.error("lost")["reason"] == "revoked"
    assert tenure.valid_at - began < TTL * 2 / 3, "the client has not kept renewing"


@pytest.mark.for_run
def test_rule03_holder_that_is_cut_off_in_the_added_time_stops_within_its_ttl(lab):
    """It could not hear of a later `revoke --now`, or of a restore."""
    driver, proxy = lab.start_behind_proxy()
    call = start_endless_work(lab, driver)
    tenure = call.started()
    revoke(lab, tenure, "10m")
    tenure.check_held(TTL + 1)
    proxy.silence()
    began = time.monotonic()
    assert call.error("lost")["reason"] == "revoked"
    assert tenure.valid_at - began < TTL, "the work has gone on without an answer of the cluster"


def test_rule03_holder_that_is_frozen_in_the_added_time_does_not_continue(lab):
    driver = lab.start()
    call = start_endless_work(lab, driver)
    tenure = call.started()
    rival = lab.queue_rival()
    revoke(lab, tenure, "8s")
    driver.signal(signal.SIGSTOP)
    rival.started()
    driver.signal(signal.SIGCONT)
    assert call.error("lost")["reason"] == "revoked"


@pytest.mark.for_run
def test_rule03_next_holder_follows_a_holder_that_is_killed_in_the_added_time(lab):
    driver = lab.start()
    tenure = start_endless_work(lab, driver).started()
    rival = lab.queue_rival()
    began = revoke(lab, tenure, "8s")
    driver.kill()
    seconds = rival.started().started_at - began
    # The guardian of `run` kills the command, and then releases the lease.
    assert seconds > 7.9 or lab.library.name == "run", "the claim has ended before its grace"


def test_rule03_exit_of_the_loss_policy_precedes_a_release_in_the_added_time(lab):
    """Such a program may work outside its block, as a web server does beside its lifespan handler."""
    driver = lab.start()
    revoke(lab, driver.hold(lab.name, ttl=TTL, finish_ms=500, on_loss="exit").started(), "10m")
    assert driver.process.wait(TIMEOUT) == 79
    assert lab.lease()["holders"], "the next holder could start before the exit"


def test_rule03_revoked_leader_finishes_and_campaigns_again(lab):
    call = lab.start().lead(lab.name, ttl=TTL, finish_ms=4000, save_at_end="checkpoint")
    first = call.started()
    revoke(lab, first, "10m")
    assert call.started(2).records == ["checkpoint"] and not first.interruption, "the leader could not finish"


@pytest.mark.for_run
def test_rule03_revoked_partition_finishes_and_saves(lab):
    grace = {"grace_ms": 500} if lab.library.name == "run" else {}
    call = lab.start().send("partitions", name=lab.name, count=1, ttl_ms=3000, finish_ms=4000, save_at_end="checkpoint", **grace)
    first = call.started()
    revoke(lab, first, "10m", f"{lab.name}/0")
    assert call.started(2).records == ["checkpoint"] and not first.interruption, "the worker could not finish"


@pytest.mark.for_run
def test_rule03_revoked_registrations_do_not_last_for_the_grace(lab):
    driver = lab.start()
    driver.send("partitions", name=lab.name, count=1, ttl_ms=3000).started()
    if lab.library.name != "run":
        driver.send("register", name=f"{lab.name}/service", ttl_ms=3000, value="address")
        lab.wait_for_claims(1, name=f"{lab.name}/service")
    lab.line.value(None, "pause", f"{lab.name}/")
    lab.line.value(None, "revoke", "--prefix", f"{lab.name}/", "--force", "--grace", "10m")
    for name in ("workers", "service", "0"):
        wait_for(lambda name=name: not lab.lease(f"{lab.name}/{name}")["holders"], TIMEOUT, f"the release of {name}")
    lab.line.value(None, "resume", f"{lab.name}/")
    driver.calls[1].started(2)


@pytest.mark.for_run
def test_rule03_other_leases_of_revoked_work_are_renewed(lab):
    revoked, kept = f"{lab.name}/a", f"{lab.name}/b"
    grace = {"grace_ms": 500} if lab.library.name == "run" else {}
    call = lab.start().hold(revoked, kept, ttl=TTL, finish_ms=2000 * TTL, **grace)
    tenure = call.started()
    revoke(lab, tenure, "10m", revoked)
    assert call.error("lost")["reason"] == "revoked"
    assert tenure.stopped_at and not tenure.interruption, "the work could not finish"
    assert wait_for(lambda: lab.end_reasons(kept), TIMEOUT, "the end of the other lease") == ["released"]


def test_rule03_lease_without_a_block_gets_the_added_time(lab):
    lease = lab.start().send("acquire", name=lab.name, ttl_ms=TTL * 1000)
    lease.result()
    lab.line.value(None, "revoke", lab.name, "--grace", "10m")
    wait_for(lambda: lease.send("inspect").result()["stopping"], TIMEOUT, "the stop signal", interval=0.1)
    time.sleep(TTL + 1)
    assert lease.send("inspect").result()["is_valid"], "the loss was not postponed"
    # Whatever its result, an update does not end the added time.
    lease.send("update", value="finishing").ended()
    lease.send("save", content="checkpoint").result()
    lease.send("release").ended()
    lab.wait_for_claims(0)
