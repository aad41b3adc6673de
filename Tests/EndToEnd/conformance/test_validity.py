"""Rules 1 to 3: a client never believes in a lease that another client holds."""

import signal
import time

import pytest

from harness.driver import TIMEOUT
from harness.fault_proxy import DROP, Fault
from harness.shifted_clocks import ShiftedClocks

#: On a busy machine, any test can pause its client.
LOCAL_EXPIRATION = ("expired_locally", "process_paused")


@pytest.mark.short
@pytest.mark.for_run
def test_rule01_delayed_renewal_counts_from_its_request(lab):
    driver, proxy = lab.start_behind_proxy()
    call = driver.hold(lab.name, ttl=3)
    call.started()
    rival = lab.queue_rival()
    proxy.once(lab.name, Fault(response_delay=0.9), then=DROP)
    rival.started()
    call.error("lost")


@pytest.mark.for_run
def test_rule01_grant_that_has_expired_on_its_way_starts_no_work(lab):
    driver, proxy = lab.start_behind_proxy(timeout=5)
    proxy.once(lab.name, Fault(response_delay=2), then=DROP)
    call = driver.hold(lab.name, ttl=1.5)
    lab.wait_for_claims(1)
    lab.queue_rival().started().check_held(1.5)
    assert not call.tenures, "the work has started under an expired lease"


@pytest.mark.for_run
def test_rule01_grant_after_a_wait_longer_than_the_ttl_is_usable(lab):
    first = lab.start().hold(lab.name)
    first.started()
    call = lab.start().hold(lab.name, ttl=3, wait="forever")
    lab.wait_for_claims(1, 1)
    time.sleep(5)
    first.finish()
    call.started().check_held(4)


def test_rule02_check_fails_at_once_after_a_suspension(lab):
    clocks = ShiftedClocks(lab.stage)
    driver, proxy = lab.start_behind_proxy(prefix=clocks.prefix)
    tenure = driver.hold(lab.name, ttl=600).started()
    tenure.check_held()
    proxy.silence()
    clocks.set(3600)
    resumed_at = time.monotonic()
    time.sleep(1)
    assert tenure.valid_at < resumed_at, "the lease is valid after a suspension of an hour"
    assert tenure.wait_for_interruption()["reason"] in LOCAL_EXPIRATION


@pytest.mark.short
def test_rule02_paused_client_does_no_further_step(lab):
    driver = lab.start()
    call = driver.hold(lab.name, ttl=2)
    call.started()
    rival = lab.queue_rival()
    driver.signal(signal.SIGSTOP)
    rival.started()
    driver.signal(signal.SIGCONT)
    assert call.error("lost")["reason"] in (*LOCAL_EXPIRATION, "expired")


def test_rule02_check_reads_the_clock_after_blocking_work(lab):
    driver, proxy = lab.start_behind_proxy()
    call = driver.hold(lab.name, ttl=2)
    call.started()
    rival = lab.queue_rival()
    call.send("block", ms=4000)
    proxy.silence()
    rival.started()
    call.error("lost")


@pytest.mark.short
def test_rule03_loss_is_signalled_to_work_that_never_checks(lab):
    driver, proxy = lab.start_behind_proxy()
    call = driver.hold(lab.name, ttl=2, steps=False)
    tenure = call.started()
    rival = lab.queue_rival()
    proxy.silence()
    successor = rival.started()
    interruption = tenure.wait_for_interruption(10)
    assert (interruption["by"], interruption["reason"] in LOCAL_EXPIRATION) == ("signal", True), interruption
    # On a busy machine, the work can wake up late. Only `check` is exact.
    assert interruption["time"] < successor.started_at + 1, "the signal is late"
    assert call.error("lost")["reason"] == interruption["reason"]


def test_rule03_late_renewal_does_not_revive_a_lease(lab):
    driver, proxy = lab.start_behind_proxy()
    call = driver.hold(lab.name, ttl=3, cleanup_ms=600, save_at_end="late")
    tenure = call.started()
    # The cluster has renewed the lease, but the answer arrives after the end of the last validity.
    proxy.once(lab.name, Fault(response_delay=2.2), then=DROP)
    tenure.wait_for_interruption()
    proxy.heal()
    call.ended()
    assert lab.record() is None, "the former holder has saved its record"
    call.error("lost")


def test_rule03_holder_learns_why_an_administrator_has_ended_its_lease(lab):
    call = lab.start().hold(lab.name, ttl=6, steps=False)
    tenure = call.started()
    lab.line.value(None, "revoke", lab.name)
    assert tenure.wait_for_interruption(TIMEOUT)["reason"] == "revoked"
    assert call.error("lost")["reason"] == "revoked"
