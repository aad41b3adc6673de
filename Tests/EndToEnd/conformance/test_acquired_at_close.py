"""Rule 32: `close` leaves a lease from `acquire` to its work, and to its TTL."""

import signal
import time

import pytest

from harness.driver import TIMEOUT
from harness.timing import wait_for


def acquire_and_close(lab, driver, ttl_ms):
    lease = driver.send("acquire", name=lab.name, ttl_ms=ttl_ms)
    lease.result()
    driver.send("close").result()
    return lease


@pytest.mark.short
def test_rule32_close_leaves_an_acquired_lease_usable_until_its_release(lab):
    driver = lab.start()
    lease = acquire_and_close(lab, driver, 600_000)
    state = lease.send("inspect").result()
    assert state["is_valid"] and lab.lease()["holders"], "close has ended the lease"
    assert state["stopping"] and not state.get("interrupted"), f"close has not only set stopping: {state}"
    driver.send("close").result()
    lease.send("save", content="after close").result()
    lease.send("release").result()
    assert (lab.record(), lab.end_reasons()) == ("after close", ["released"])
    driver.wait_for_warning(lab.name)
    assert len(driver.messages) == 1 and "release" in driver.messages[0].lower(), f"not one warning: {driver.messages}"


def test_rule32_close_ends_the_renewals_of_an_acquired_lease(lab):
    driver = lab.start()
    lease = acquire_and_close(lab, driver, 3000)
    lab.wait_for_claims(0)
    assert lab.end_reasons() == ["expired"]
    lease.check_unusable()
    assert lease.send("save", content="late").error("lost")["reason"] == "stopped"
    assert len(driver.messages) == 1, f"not one warning: {driver.messages}"


def test_rule32_acquired_lease_does_not_delay_the_end_of_the_process(lab):
    driver = lab.start()
    driver.send("acquire", name=lab.name, ttl_ms=600_000).result()
    driver.terminate()
    assert lab.lease()["holders"], "the lease was released although its work may have run until the exit"


def test_rule32_acquired_lease_of_a_closed_client_is_lost_after_a_freeze(lab):
    driver = lab.start()
    lease = acquire_and_close(lab, driver, 3000)
    driver.signal(signal.SIGSTOP)
    lab.wait_for_claims(0)
    driver.signal(signal.SIGCONT)
    lease.check_unusable()


def test_rule32_acquired_lease_of_a_closed_client_is_lost_in_an_outage(lab):
    driver, proxy = lab.start_behind_proxy()
    lease = acquire_and_close(lab, driver, 3000)
    proxy.silence()
    began = time.monotonic()
    assert lease.send("save", content="cut off").error("lost")["reason"] == "stopped"
    assert time.monotonic() - began < 6, "the save has outlasted the lease"
    wait_for(lambda: not lab.lease()["holders"], TIMEOUT, "the expiration")
    lease.check_unusable()
