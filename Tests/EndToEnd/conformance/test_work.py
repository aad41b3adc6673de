"""Rules 27 to 29: work that stops, fails or hangs. test_overdue_work.py has the work that does not return after a stop."""

import contextlib
import itertools
import os
import pathlib
import subprocess
import time

import pytest

from harness.driver import HANG_MS, TIMEOUT
from harness.timing import wait_for

interrupts_work = pytest.mark.not_for("threads", reason="a thread has no interruption other than a loss")


@pytest.mark.short
@pytest.mark.for_run(is_short=True)
def test_rule27_work_with_a_grace_finishes_without_an_interruption(lab):
    driver = lab.start()
    call = driver.lead(lab.name, finish_ms=300, save_at_end="finished")
    tenure = call.started()
    driver.terminate()
    assert tenure.stopping_at and not tenure.interruption, f"the work was interrupted: {tenure.interruption}"
    assert lab.record() == "finished", "the work could not save at its end"


def test_rule27_lease_is_renewed_during_the_grace(lab):
    driver = lab.start()
    tenure = driver.hold(lab.name, ttl=3, finish_ms=5000).started()
    close = driver.send("close")
    close.result()
    assert tenure.stopped_at and tenure.stopped_at < close.done["time"], "close has not waited for the work"
    assert not tenure.interruption and tenure.valid_at > tenure.stopping_at + 3, "the lease was not kept during the grace"
    lab.wait_for_claims(0)


@pytest.mark.parametrize("has_read_stopping", [False, True], ids=["unread", "read"])
def test_rule27_work_without_a_grace_is_interrupted_at_once(lab, has_read_stopping):
    driver = lab.start()
    call = driver.lead(lab.name, steps=False)
    tenure = call.started()
    if has_read_stopping:
        assert not call.send("inspect").result()["stopping"]
    driver.send("close")
    assert tenure.wait_for_interruption()["reason"] is None, "the stop has not interrupted the work"
    call.result()
    assert not driver.messages, "warnings without a fault"


@interrupts_work
def test_rule27_grace_applies_to_work_that_never_reads_stopping(lab):
    driver = lab.start()
    tenure = driver.hold(lab.name, grace_ms=1000, steps=False).started()
    close = driver.send("close")
    interruption = tenure.wait_for_interruption()
    assert interruption["time"] - close.sent_at > 0.95, "the work has not had its grace"
    assert interruption["reason"] == "hung"


@pytest.mark.short
def test_rule27_sleep_ends_at_a_loss_and_at_an_orderly_stop(lab):
    driver = lab.start()
    idle = driver.lead(lab.name, ttl=600, grace_ms=HANG_MS, sleep_ms=HANG_MS, save_at_end="woken")
    # A sleep is no progress.
    hanging = driver.hold(f"{lab.name}/hanging", progress_timeout_ms=100, sleep_ms=HANG_MS)
    assert hanging.error("lost")["reason"] == "hung"
    assert not idle.started().stopped_at, "the sleep has ended without a cause"
    driver.terminate()
    assert (lab.record(), lab.end_reasons()) == ("woken", ["released"])


def test_rule27_loss_gets_no_grace(lab):
    call = lab.start().hold(lab.name, ttl=6, grace_ms=HANG_MS, finish_ms=HANG_MS, steps=False, fail_at_end=True)
    tenure = call.started()
    lab.line.value(None, "revoke", lab.name)
    assert tenure.wait_for_interruption()["reason"] == "revoked"
    assert call.error("lost")["reason"] == "revoked"
    assert call.send("inspect").result()["stopping"], "a loss has not set stopping"


def test_rule27_grace_ends_with_the_validity(lab):
    driver, proxy = lab.start_behind_proxy()
    call = driver.hold(lab.name, ttl=3, grace_ms=HANG_MS, finish_ms=HANG_MS)
    tenure = call.started()
    rival = lab.queue_rival()
    driver.send("close")
    wait_for(lambda: tenure.stopping_at, TIMEOUT, "the request to finish")
    proxy.silence()
    rival.started()
    call.error("lost")


def test_rule27_error_in_an_orderly_stop_is_a_warning_for_a_leader_and_the_result_of_a_block(lab):
    driver = lab.start()
    leader = driver.lead(f"{lab.name}/leader", on_error="stop", finish_ms=0, fail_at_end=True)
    block = driver.hold(f"{lab.name}/block", finish_ms=0, fail_at_end=True)
    leader.started()
    block.started()
    driver.send("close")
    leader.result()
    block.error("work_failed")
    driver.wait_for_warning(f"{lab.name}/leader")


@pytest.mark.short
def test_rule28_failed_leader_lets_a_standby_go_first_and_returns_with_the_committed_record(lab):
    driver = lab.start()
    call = driver.lead(lab.name)
    call.started()
    call.send("save", content="first").result()
    standby = driver.hold(lab.name, wait="forever")
    lab.wait_for_claims(1, 1)
    call.send("fail")
    assert standby.started().records == ["first"]
    assert len(call.tenures) == 1, "the failed leader has gone first"
    standby.send("save", content="second").result()
    standby.finish()
    assert call.started(2).records == ["second"], "the work has not restarted from the committed record"
    driver.wait_for_warning(lab.name)


def test_rule28_pauses_between_failures_grow(lab):
    call = lab.start().lead(lab.name, fail_names=[lab.name])
    call.started(6)
    pauses = [later.started_at - earlier.stopped_at for earlier, later in itertools.pairwise(call.tenures[:6])]
    # A busy machine can only lengthen a pause.
    assert all(pause > 0.095 * 2**index for index, pause in enumerate(pauses)), f"the pauses do not grow: {pauses}"
    call.send("recover").result()
    call.started(len(call.tenures) + 1).check_held()


@pytest.mark.for_run
@pytest.mark.parametrize("op", ["hold", "job"])
def test_rule28_block_or_job_is_not_run_again(lab, op):
    keys = {"names": [lab.name]} if op == "hold" else {"name": lab.name, "once_for": "once"}
    call = lab.start().send(op, ttl_ms=600_000, wait_ms="forever", fail_names=[lab.name], **keys)
    call.error("work_failed")
    assert len(call.tenures) == 1
    lab.wait_for_claims(0)


def test_rule28_work_restarts_only_after_the_last_attempt_has_returned(lab):
    call = lab.start().lead(lab.name, ttl=2, cleanup_ms=5000, on_error="stop")
    first = call.started()
    lab.line.value(None, "revoke", lab.name)
    second = call.started(2)
    assert first.stopped_at and first.stopped_at < second.started_at, "two attempts have overlapped"


def test_rule29_check_and_save_count_as_progress(lab):
    driver = lab.start()
    checking = driver.hold(f"{lab.name}/checking", progress_timeout_ms=3000)
    saving = driver.hold(f"{lab.name}/saving", progress_timeout_ms=3000, steps=False)
    end = max(checking.started().started_at, saving.started().started_at) + 5
    while time.monotonic() < end:
        saving.send("save", content="progress").result()
        time.sleep(0.2)
    checking.started().check_held()
    checking.send("stall")
    assert [call.error("lost")["reason"] for call in (checking, saving)] == ["hung", "hung"]


@pytest.mark.short
def test_rule29_work_without_progress_is_interrupted_and_then_released(lab):
    driver = lab.start()
    call = driver.hold(lab.name, ttl=600, progress_timeout_ms=300, steps=False)
    assert call.error("lost")["reason"] == "hung"
    lab.wait_for_claims(0)
    driver.wait_for_warning("hung")


def test_rule29_lease_of_work_without_progress_expires(lab):
    call = lab.start().lead(lab.name, ttl=4, progress_timeout_ms=500, steps=False, cleanup_ms=HANG_MS)
    assert call.started().wait_for_interruption()["reason"] == "hung"
    lab.wait_for_claims(0)
    assert lab.end_reasons() == ["expired"], "the lease of hanging work was released"
    assert call.driver.process.poll() is None and not call.done


@pytest.mark.short
def test_rule29_work_that_returns_at_the_end_of_its_grace_has_not_hung(lab):
    driver = lab.start()
    call = driver.lead(lab.name, ttl=600, grace_ms=200, finish_ms=HANG_MS, on_loss="call", on_error="stop", save_at_end="late")
    tenure = call.started()
    driver.terminate()
    assert tenure.interruption["reason"] == "hung", "the end of the grace has not interrupted the work"
    assert not driver.messages and not call.handled_losses, f"the work counts as hung: {driver.messages}"
    call.result()
    assert (lab.record(), lab.end_reasons()) == ("late", ["released"])


def test_rule29_work_hangs_a_second_after_the_end_of_its_grace(lab):
    driver = lab.start()
    call = driver.hold(lab.name, grace_ms=500, finish_ms=HANG_MS, cleanup_ms=HANG_MS, on_loss="call")
    call.started()
    close = driver.send("close")
    (loss,) = wait_for(lambda: call.handled_losses, TIMEOUT, "the call of the function")
    assert loss["reason"] == "hung"
    assert 1.45 < loss["time"] - close.sent_at < 6, f"the work has hung after {loss['time'] - close.sent_at:.1f} s"
    call.check_unusable()
    assert lab.lease()["holders"], "the lease of hanging work was released"


def test_rule29_partition_that_returns_at_the_end_of_its_grace_is_not_declined(lab):
    keys = {"name": lab.name, "count": 2, "ttl_ms": 600_000, "grace_ms": 200, "finish_ms": HANG_MS, "on_error": "stop"}
    first = lab.start().send("partitions", **keys)
    first.started(2)
    (moved,) = lab.start().send("partitions", **keys).started().names
    # A worker reports its declines once a second.
    time.sleep(2.5)
    assert not first.done and not first.driver.messages, f"the work counts as hung: {first.driver.messages}"
    assert lab.end_reasons(moved) == ["released"]
    assert not any(worker["value"] for worker in lab.lease(f"{lab.name}/workers")["holders"]), "the partition is declined"


@pytest.mark.parametrize("on_error", ["retry", "stop"])
def test_rule29_hang_of_a_leader_counts_as_a_failure(lab, on_error):
    keys = {"on_error": "stop"} if on_error == "stop" else {}
    call = lab.start().lead(lab.name, progress_timeout_ms=300, steps=False, **keys)
    if keys:
        assert call.error("lost")["reason"] == "hung"
    else:
        assert call.started(4).started_at - call.tenures[2].stopped_at > 0.38, "the leader has not backed off"


def lose(lab, proxy, call, cause):
    """Makes a call with a TTL of 3 s, or of 10 minutes for the cause `release`, lose its lease."""
    if cause == "outage":
        proxy.silence()
    elif cause == "revoke":
        lab.line.value(None, "revoke", lab.name)
    else:
        lab.line.value(None, "revoke", lab.name, "--now")
        # No renewal is due, so only the release reveals the loss.
        call.send("finish")


@pytest.mark.parametrize("cause", ["revoke", "outage", "release"])
def test_rule29_loss_policy_calls_its_function_once_although_the_work_returns_promptly(lab, cause):
    driver, proxy = lab.start_behind_proxy()
    call = driver.hold(lab.name, ttl=600 if cause == "release" else 3, on_loss="call")
    call.started()
    lose(lab, proxy, call, cause)
    reason = call.error("lost")["reason"]
    wait_for(lambda: call.handled_losses, 5, "the call of the function")
    time.sleep(0.5)
    assert [event["reason"] for event in call.handled_losses] == [reason], "the function was not called once"


@pytest.mark.short
def test_rule29_loss_policy_acts_at_a_hang_but_not_at_a_transfer_or_a_stop(lab):
    driver = lab.start()
    hanging = driver.hold(f"{lab.name}/hanging", progress_timeout_ms=100, steps=False, on_loss="call")
    transferring, stopping = (driver.hold(name, on_loss="call") for name in (lab.name, f"{lab.name}/stopping"))
    wait_for(lambda: hanging.handled_losses, 5, "the call of the function")
    transferring.started()
    stopping.started()
    waiter = lab.caller().post("acquire", 202, name=lab.name, ttl="10m", wait="forever", block=False)
    transferring.send("transfer", claim=waiter["claim"]).result()
    transferring.ended()
    driver.send("close").result()
    stopping.ended()
    time.sleep(0.2)
    assert not transferring.handled_losses + stopping.handled_losses, "the function was called without a loss"


@pytest.mark.parametrize(("cause", "cleanup_ms"), [("revoke", 0), ("revoke", HANG_MS), ("outage", HANG_MS), ("release", 0)])
def test_rule29_loss_policy_exits_before_the_call_returns_and_the_next_holder_starts(lab, cause, cleanup_ms):
    driver, proxy = lab.start_behind_proxy(DRIVER_LOG="blocked")
    call = driver.hold(lab.name, ttl=600 if cause == "release" else 3, on_loss="exit", steps=False, cleanup_ms=cleanup_ms)
    call.started()
    rival = lab.queue_rival()
    lose(lab, proxy, call, cause)
    rival.started()
    # The release itself reveals that loss. After an outage, a busy machine can delay the timer of the library.
    seconds = {"revoke": 0, "outage": 1, "release": 5}[cause]
    with contextlib.suppress(subprocess.TimeoutExpired):
        driver.process.wait(seconds)
    assert driver.process.poll() == 79, "the process runs beside the next holder"
    driver.kill()
    assert not call.done, "the call has returned before the exit"


def hang_until_exit(lab, driver):
    driver.hold(lab.name, progress_timeout_ms=100, steps=False, cleanup_ms=HANG_MS, on_loss="exit")
    assert driver.process.wait(TIMEOUT) == 79


@pytest.mark.short
def test_rule29_exit_says_why_although_the_logger_blocks(lab):
    hang_until_exit(lab, lab.start(DRIVER_LOG="blocked"))
    said = pathlib.Path(lab.stage.directory, "driver-1.log").read_text()
    assert lab.name in said and "lost" in said, f"standard error has no reason: {said!r}"


@pytest.mark.parametrize("state", ["full", "closed"])
@pytest.mark.short
def test_rule29_exit_does_not_depend_on_standard_error(lab, state):
    path = pathlib.Path(lab.stage.directory, "stderr")
    os.mkfifo(path)
    # The driver opens the pipe itself, so its descriptor blocks.
    with open(os.open(path, os.O_RDWR | os.O_NONBLOCK), "wb", buffering=0) as pipe:
        driver = lab.start(prefix=["sh", "-c", 'exec "$@" 2>"$0"', path])
        if state == "closed":
            pipe.close()
        else:
            while pipe.write(bytes(4096)):
                pass
        hang_until_exit(lab, driver)


def test_rule29_leader_logs_a_loss_that_only_the_release_reveals(lab):
    driver = lab.start()
    call = driver.lead(lab.name, ttl=600)
    call.started()
    lose(lab, None, call, "release")
    driver.wait_for_warning("revoked")


def test_rule29_delayed_loss_policy_calls_its_function_only_for_work_that_has_not_returned(lab):
    driver, keys = lab.start(), {"progress_timeout_ms": 300, "steps": False, "on_loss": "call", "loss_after_ms": 2000}
    returning = driver.hold(f"{lab.name}/returning", **keys)
    returning.error("lost")
    hanging = driver.hold(lab.name, cleanup_ms=6000, **keys)
    hanging.error("lost")
    assert [event["reason"] for event in hanging.handled_losses] == ["hung"], "the function was not called once"
    assert hanging.handled_losses[0]["time"] - hanging.sent_at > 2.2, "the function was called early"
    assert not returning.handled_losses, "the function was called after the work had returned"


def test_rule29_only_the_loss_policy_ends_the_process(lab):
    waiting, exiting = lab.start(), lab.start()
    for number, (driver, keys) in enumerate([(waiting, {}), (exiting, {"on_loss": "exit", "loss_after_ms": 500})]):
        driver.hold(f"{lab.name}/{number}", ttl=3, cleanup_ms=12_000, **keys).started()
        lab.line.value(None, "revoke", f"{lab.name}/{number}")
    waiting.calls[1].error("lost")
    assert (waiting.process.poll(), exiting.process.poll()) == (None, 79)
