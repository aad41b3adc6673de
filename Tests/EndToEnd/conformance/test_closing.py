"""Rule 12: `close` and an orderly exit go on for as long as their releases and cancels end claims."""

import signal
import threading
import time

import pytest

from conformance.test_release import SHUTDOWN_SECONDS
from harness.driver import TIMEOUT
from harness.fault_proxy import Fault
from harness.timing import wait_for

#: The seconds between two requests that the proxy lets through. It is far below the second after which a client gives up.
#: All must pass within four seconds, because Swift then no longer accepts the answer to a first attempt.
PACE = 0.1


class Turnstile:
    """Holds back the releases and cancels of some leases, and lets them through for one lease at a time."""

    def __init__(self, proxy, names):
        self._names = names
        #: In the order of arrival, because a request of the native protocol holds up those behind it.
        self._gates = {}
        proxy.rule = self._hold

    def _hold(self, request):
        if request.is_command("release") or request.is_command("cancel"):
            return Fault(delay=self._gates.setdefault(next(filter(request.mentions, self._names)), threading.Event()))
        return None

    def admit(self, count, has_ended):
        """Returns for how many leases it has let the requests through before the client has ended."""
        for number in range(count):
            wait_for(lambda: has_ended() or len(self._gates) > number, TIMEOUT, "the next release", interval=0.01)
            time.sleep(PACE)
            if has_ended():
                return number
            list(self._gates.values())[number].set()
        return count

    def admit_all(self, has_ended):
        """Checks that the client waits for all requests, and ends after the last one."""
        count = self.admit(len(self._names), has_ended)
        assert count == len(self._names), f"the client has given up after {count} of {len(self._names)} claims"
        wait_for(has_ended, TIMEOUT, "the end of the client")


def lease_names(lab, count):
    return [f"{lab.name}/{number:03}" for number in range(count)]


def hold_all(driver, names):
    for call in [driver.hold(name, ttl=600, steps=False) for name in names]:
        call.started()


def check_released(lab, names):
    assert not [name for name in names if lab.lease(name)["holders"]], "leases are still held"


@pytest.mark.short
def test_rule12_close_goes_on_while_releases_end_claims(lab):
    driver, proxy = lab.start_behind_proxy()
    names = lease_names(lab, 16)
    hold_all(driver, names)
    turnstile = Turnstile(proxy, names)
    close = driver.send("close")
    turnstile.admit_all(lambda: close.done)
    close.result()
    check_released(lab, names)


def test_rule12_close_outlasts_the_timeout_of_a_request(lab):
    driver, proxy = lab.start_behind_proxy(timeout=1)
    names = lease_names(lab, 25)
    hold_all(driver, names)
    turnstile = Turnstile(proxy, names)
    close = driver.send("close")
    turnstile.admit_all(lambda: close.done)
    check_released(lab, names)


def test_rule12_exit_goes_on_while_releases_end_claims(lab):
    driver, proxy = lab.start_behind_proxy()
    names = lease_names(lab, 30)
    for name in names:
        driver.hold(name, ttl=600, steps=False).started()
    turnstile = Turnstile(proxy, names)
    driver.process.send_signal(signal.SIGTERM)
    turnstile.admit_all(lambda: driver.process.poll() is not None)
    assert driver.process.returncode == 0
    check_released(lab, names)


def test_rule12_close_goes_on_while_cancels_end_claims(lab):
    driver, proxy = lab.start_behind_proxy()
    names = lease_names(lab, 25)
    for name in names:
        lab.caller().post("acquire", name=name, ttl="10m")
        # A job leaves the queue with a cancel (rule 31).
        driver.send("job", name=name, once_for="today", ttl_ms=600_000, wait_ms=600_000)
        lab.wait_for_claims(1, 1, name=name)
    turnstile = Turnstile(proxy, names)
    close = driver.send("close")
    turnstile.admit_all(lambda: close.done)
    assert not [name for name in names if lab.lease(name)["waiter_count"]], "claims are still waiting"


def test_rule12_close_ends_when_the_releases_stall(lab):
    driver, proxy = lab.start_behind_proxy()
    names = lease_names(lab, 25)
    hold_all(driver, names)
    turnstile = Turnstile(proxy, names)
    close = driver.send("close")
    assert turnstile.admit(15, lambda: close.done) == 15, "the client has given up while its releases succeeded"
    stalled_at = time.monotonic()
    seconds = close.ended()["time"] - stalled_at
    assert seconds < SHUTDOWN_SECONDS, f"close took {seconds:.1f} s after the last release"


def test_rule12_refused_releases_do_not_extend_close(lab):
    driver, proxy = lab.start_behind_proxy()
    names = lease_names(lab, 50)
    hold_all(driver, names)
    lab.line.value(None, "revoke", "--prefix", f"{lab.name}/", "--now", "--force")
    turnstile = Turnstile(proxy, names)
    close = driver.send("close")
    turnstile.admit(len(names), lambda: close.done)
    assert close.duration < SHUTDOWN_SECONDS, f"close took {close.duration:.1f} s"
