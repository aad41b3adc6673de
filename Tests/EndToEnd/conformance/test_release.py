"""Rules 11 to 13: a client leaves nothing behind, and releases nothing too early."""

import threading
import time

import pytest

from harness.driver import TIMEOUT
from harness.fault_proxy import DROP, DROP_RESPONSE, Fault
from harness.timing import wait_for

cancels_one_call = pytest.mark.not_for("threads", reason="only closing the client cancels the call of another thread")
#: One second of cleanup, and the exit of the process on a busy machine. The fault to catch takes 10 s.
SHUTDOWN_SECONDS = 4


def check_release_follows_work(call, rival):
    successor, tenure = rival.started(), call.tenures[0]
    wait_for(lambda: tenure.stopped_at, TIMEOUT, "the end of the work")
    assert tenure.stopped_at < successor.started_at, "the next holder has started before the work had stopped"
    assert tenure.interruption["reason"] is None, "a cancellation is no loss"
    assert successor.records == ["last"], "the work could not save at its end"


@cancels_one_call
def test_rule11_cancelled_work_keeps_its_lease_until_it_returns(lab):
    call = lab.start().hold(lab.name, ttl=3, cleanup_ms=4500, save_at_end="last")
    call.started()
    rival = lab.queue_rival()
    call.send("cancel")
    check_release_follows_work(call, rival)


@pytest.mark.short
@pytest.mark.for_run
def test_rule11_sigterm_stops_the_work_and_then_releases(lab):
    driver = lab.start()
    call = driver.send("lead", name=lab.name, ttl_ms=600_000, cleanup_ms=300, save_at_end="last")
    call.started()
    rival = lab.queue_rival()
    driver.terminate()
    check_release_follows_work(call, rival)


def test_rule11_work_that_stops_slowly_after_sigterm_keeps_its_lease(lab):
    driver = lab.start()
    call = driver.hold(lab.name, ttl=3, cleanup_ms=4500, save_at_end="last")
    call.started()
    rival = lab.queue_rival()
    driver.terminate()
    check_release_follows_work(call, rival)


@pytest.mark.short
def test_rule11_work_is_signalled_before_the_release_after_a_result_and_after_an_error(lab):
    driver, proxy = lab.start_behind_proxy(timeout=TIMEOUT)
    for order in ("finish", "fail"):
        call = driver.hold(f"{lab.name}/{order}", ttl=600)
        call.started()
        with proxy.holding_requests("release") as wait_for_request:
            call.send(order)
            wait_for_request()
            call.check_unusable()
        call.ended()


@pytest.mark.for_run
def test_rule11_revoked_lease_is_released_when_its_work_has_stopped(lab):
    call = lab.start().hold(lab.name, ttl=6, cleanup_ms=1000)
    tenure = call.started()
    rival = lab.queue_rival()
    lab.line.value(None, "revoke", lab.name, "--grace", "10m")
    successor = rival.started()
    call.error("lost")
    assert 0 < successor.started_at - tenure.stopped_at < 2.5, "the next holder has not followed the end of the work"


@pytest.mark.short
@pytest.mark.for_run
def test_rule12_lease_is_released_after_a_result_and_after_an_error(lab):
    driver = lab.start()
    returning, failing = driver.hold(lab.name), driver.lead(f"{lab.name}/failing", on_error="stop")
    returning.started()
    failing.started()
    returning.finish()
    failing.send("fail")
    failing.error("work_failed")
    lab.wait_for_claims(0, seconds=10)
    lab.wait_for_claims(0, name=f"{lab.name}/failing", seconds=10)


@cancels_one_call
@pytest.mark.for_run
def test_rule12_cancelled_waiter_leaves_the_queue(lab):
    lab.caller().post("acquire", name=lab.name, ttl="10m")
    call = lab.start().hold(lab.name, wait="forever")
    lab.wait_for_claims(1, 1)
    call.send("cancel")
    call.error("cancelled")
    lab.wait_for_claims(1, 0, seconds=10)


@pytest.mark.short
@pytest.mark.for_run
def test_rule12_sigterm_takes_a_waiter_out_of_the_queue(lab):
    lab.caller().post("acquire", name=lab.name, ttl="10m")
    driver = lab.start()
    driver.send("lead", name=lab.name, ttl_ms=600_000)
    lab.wait_for_claims(1, 1)
    assert driver.terminate() < SHUTDOWN_SECONDS
    lab.wait_for_claims(1, 0, seconds=10)


def test_rule12_acquire_with_an_unknown_outcome_is_cancelled(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    proxy.once(lab.name, DROP_RESPONSE, then=DROP)
    driver.hold(lab.name, ttl=600).error("outcome_unknown")
    lab.wait_for_claims(1)
    proxy.heal()
    proxy.reset()
    lab.wait_for_claims(0, seconds=10)


def test_rule12_acquire_that_arrives_after_its_cancel_has_no_effect(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    arrival = threading.Event()
    proxy.once(lab.name, Fault(delay=arrival), then=DROP)
    driver.hold(lab.name, ttl=600).error("outcome_unknown")
    proxy.heal()
    proxy.reset()
    time.sleep(3)
    arrival.set()
    time.sleep(1)
    assert not lab.lease()["holders"], "the late acquire holds the lease"


@pytest.mark.for_run
def test_rule12_sigterm_cancels_an_acquire_in_flight(lab):
    driver, proxy = lab.start_behind_proxy()
    proxy.once(lab.name, Fault(response_delay=0.4))
    driver.hold(lab.name, ttl=600)
    lab.wait_for_claims(1)
    driver.terminate()
    lab.wait_for_claims(0, seconds=10)


@pytest.mark.short
def test_rule12_shutdown_in_an_outage_is_not_delayed(lab):
    lab.caller().post("acquire", name=f"{lab.name}/taken", ttl="10m")
    driver, proxy = lab.start_behind_proxy()
    driver.hold(f"{lab.name}/taken", wait="forever")
    driver.send("watch", prefix=lab.name)
    driver.send("register", name=f"{lab.name}/service", ttl_ms=60_000, value="address")
    for call in (
        driver.hold(f"{lab.name}/a", f"{lab.name}/b", f"{lab.name}/c"),
        driver.send("lead", name=lab.name, ttl_ms=60_000),
        driver.send("partitions", name=f"{lab.name}/group", count=2, ttl_ms=60_000),
    ):
        call.started()
    lab.wait_for_claims(1, name=f"{lab.name}/service")
    proxy.silence()
    seconds = driver.terminate()
    assert seconds < SHUTDOWN_SECONDS, f"the shutdown took {seconds:.1f} s"


def test_rule12_member_that_ends_in_an_outage_is_not_delayed(lab):
    driver, proxy = lab.start_behind_proxy()
    call = driver.send("register", name=lab.name, ttl_ms=60_000, value="address")
    lab.wait_for_claims(1)
    proxy.silence()
    began = time.monotonic()
    call.finish()
    assert call.done["time"] - began < 2, f"deregistering took {call.done['time'] - began:.1f} s"


@pytest.mark.for_run
def test_rule13_leases_are_acquired_in_the_order_of_their_bytes(lab):
    # In UTF-16, the second name comes first.
    lower, higher = f"{lab.name}/\uff5e", f"{lab.name}/\U0001f600"
    first = lab.start().hold(higher)
    first.started()
    call = lab.start().hold(higher, lower, wait="forever")
    lab.wait_for_claims(1, 1, name=higher)
    assert lab.lease(lower)["holders"], "the client waits for the higher name without the lower one"
    first.finish()
    assert [str(token) for token in call.started().tokens] == [lab.lease(name)["holders"][0]["token"] for name in (higher, lower)]
    call.finish()
    lab.wait_for_claims(0, name=lower)
    lab.wait_for_claims(0, name=higher)


@pytest.mark.for_run
def test_rule13_refusal_of_one_lease_releases_the_others(lab):
    lab.caller().post("acquire", name=f"{lab.name}/b", ttl="10m")
    lab.start().hold(f"{lab.name}/a", f"{lab.name}/b", wait=0.5).error("held")
    lab.wait_for_claims(0, name=f"{lab.name}/a", seconds=10)


@pytest.mark.for_run
def test_rule13_loss_of_one_lease_ends_the_work(lab):
    call = lab.start().hold(f"{lab.name}/a", f"{lab.name}/b", ttl=6, steps=False)
    call.started()
    lab.line.value(None, "revoke", f"{lab.name}/b")
    assert call.error("lost")["reason"] == "revoked"
    lab.wait_for_claims(0, name=f"{lab.name}/a", seconds=3)


@pytest.mark.for_run
def test_rule13_earlier_lease_that_is_lost_during_the_wait_is_acquired_again(lab):
    first = lab.start().hold(f"{lab.name}/b")
    first.started()
    call = lab.start().hold(f"{lab.name}/a", f"{lab.name}/b", ttl=3, wait="forever")
    lab.wait_for_claims(1, 1, name=f"{lab.name}/b")
    lost = lab.lease(f"{lab.name}/a")["holders"][0]["token"]
    lab.line.value(None, "revoke", f"{lab.name}/a")
    time.sleep(3)
    first.finish()
    assert call.started().token > int(lost)
