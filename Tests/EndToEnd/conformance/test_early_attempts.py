"""Rule 5: a client leaves a silent node early, but only for some requests, and within a budget."""

import threading
import time

import pytest

from harness.driver import TIMEOUT
from harness.fault_proxy import DROP, Fault
from harness.timing import wait_for

pytestmark = pytest.mark.not_for("swift", reason="it does not speak HTTP")
#: An early attempt starts after 0.25 s, and a usual one after 1 s.
EARLY = 0.75


def take_samples(lab, driver):
    """Makes enough requests for the client to forget a round trip of several seconds."""
    for _ in range(30):
        driver.send("get", name=f"{lab.name}/sample").result()


def first_silence(proxy, is_wanted, act=lambda: None):
    """Drops the next wanted request, and returns the seconds until the one after it."""
    attempts = []

    def rule(request):
        if not is_wanted(request):
            return None
        attempts.append(request)
        return DROP if len(attempts) == 1 else None

    proxy.rule = rule
    act()
    wait_for(lambda: len(attempts) >= 2, TIMEOUT, "a second attempt")
    assert attempts[0].node != attempts[1].node, "the second attempt went to the same node"
    return attempts[1].time - attempts[0].time


@pytest.mark.short
def test_rule05_early_attempt_follows_fast_round_trips(lab):
    driver, proxy = lab.start_behind_proxy()

    def acquire_and_release():
        call = driver.hold(lab.name)
        call.started()
        call.finish()

    def is_early(command):
        take_samples(lab, driver)
        return first_silence(proxy, lambda request: request.is_command(command), acquire_and_release) < EARLY

    # A busy machine can delay an attempt, so one early attempt in five tries is enough.
    for command in ("acquire", "release"):
        assert any(is_early(command) for _ in range(5)), f"no early attempt of the {command}"
    assert not driver.messages, "an early attempt has caused a warning"


@pytest.mark.parametrize("is_waiting", [False, True], ids=["holder", "waiter"])
def test_rule05_renewals_get_no_early_attempt(lab, is_waiting):
    driver, proxy = lab.start_behind_proxy()
    if is_waiting:
        lab.start().hold(lab.name).started()
    driver.hold(lab.name, ttl=12, wait="forever")
    lab.wait_for_claims(1, int(is_waiting))

    def is_early():
        take_samples(lab, driver)
        return first_silence(proxy, lambda request: request.is_command("renew")) < EARLY

    # A busy proxy can see the first attempt late.
    assert not all(is_early() for _ in range(3)), "a renewal has got an early attempt"


def test_rule05_early_attempts_have_a_budget(lab):
    driver, proxy = lab.start_behind_proxy()
    take_samples(lab, driver)
    count, end = len(proxy.requests), threading.Event()
    proxy.rule = lambda request: Fault(delay=end)
    began, calls = time.monotonic(), [driver.send("get", name=f"{lab.name}/{number}") for number in range(30)]
    time.sleep(1)
    end.set()
    for call in calls:
        call.result()
    # No usual attempt starts within a second. A busy machine can only lower the count.
    attempts = [request for request in proxy.requests[count:] if request.mentions(lab.name)]
    early = sum(request.time < began + 0.95 for request in attempts) - len(calls)
    assert early <= 10, f"{early} early attempts exceed the budget"
