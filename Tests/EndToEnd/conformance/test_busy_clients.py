"""Rule 22: a busy client moves to the leader, and other clients stay where they are."""

import contextlib
import time

import pytest

from harness import errors
from harness.connections import is_connected
from harness.driver import HANG_MS, TIMEOUT
from harness.fault_proxy import Fault
from harness.gateway import API
from harness.timing import wait_for

pytestmark = [pytest.mark.not_for("swift", reason="it finds the leader through its own protocol"), pytest.mark.timeout(300)]
#: The least seconds between two searches.
SEARCH_INTERVAL = 60
#: A stall of the machine restarts the busy time or spoils a search, so the tests allow for two more searches.
SEARCH_TIMEOUT = 2 * SEARCH_INTERVAL + TIMEOUT
#: Longer than a client must be busy before it searches.
OBSERVATION = 4


@contextlib.contextmanager
def stable_leader(lab):
    """Yields the leader. Skips a test that has failed after an election, because the roles were not those that it assumed."""

    def term():
        return max(status["term"] for status in lab.cluster.statuses().values())

    leader = lab.cluster.ready()
    first_term = term()
    try:
        yield leader
    except AssertionError:
        if term() != first_term:
            pytest.skip("an election has disturbed the test")
        raise


def is_search(request):
    """The survey does not name a cluster, and a client that gets answers has no other reason to read `cluster`."""
    return request.data.startswith(f"GET {API}cluster ".encode()) and b"\r\nleasehold-cluster:" in request.data.lower()


def searches(proxy):
    return [request for request in proxy.requests if is_search(request)]


def start_and_pass_survey(lab, proxy, addresses):
    """Returns a driver whose first requests are over, and are no longer in `proxy.requests`."""
    driver = lab.start(addresses, timeout=60)
    call = driver.hold(f"{lab.name}/first")
    call.started()
    call.finish()
    proxy.requests.clear()
    return driver


def start_at_follower(lab, leader):
    """Returns a driver and its proxy. The leader refuses requests until a search asks it, so no failover leads there."""
    proxy = lab.proxy()
    refusal = Fault(answer=errors.table()["unreachable"].http_response())

    def refuse_until_search(request):
        if request.node != leader.id:
            return None
        return proxy.heal() if is_search(request) else refusal

    proxy.rule = lambda request: refusal if request.node == leader.id else None
    driver = start_and_pass_survey(lab, proxy, proxy.addresses)
    proxy.rule = refuse_until_search
    return driver, proxy


def keep_busy(lab, driver):
    driver.send("cycle", prefix=f"{lab.name}/", workers=8, ms=HANG_MS)


def test_rule22_busy_client_moves_to_the_leader(lab):
    with stable_leader(lab) as leader:
        driver, proxy = start_at_follower(lab, leader)
        keep_busy(lab, driver)

        def has_moved():
            return [request.node for request in proxy.requests[-200:]] == [leader.id] * 200

        wait_for(has_moved, SEARCH_TIMEOUT, "200 requests in a row at the leader")


def test_rule22_quiet_client_stays_at_its_follower(lab):
    with stable_leader(lab) as leader:
        driver, proxy = start_at_follower(lab, leader)
        end = time.monotonic() + OBSERVATION
        while time.monotonic() < end:
            driver.send("get", name=lab.name).result()
            time.sleep(0.1)
        assert not searches(proxy), "a quiet client has searched for the leader"


def test_rule22_holder_that_only_renews_stays_at_its_follower(lab):
    with stable_leader(lab) as leader:
        driver, proxy = start_at_follower(lab, leader)
        tenure = driver.hold(lab.name, ttl=9).started()
        wait_for(lambda: sum(request.is_command("renew") for request in proxy.requests) >= 3, TIMEOUT, "three renewals")
        tenure.check_held()
        assert not searches(proxy), "a holder has searched for the leader"


def test_rule22_busy_client_searches_only_its_own_endpoints_and_only_once(lab):
    with stable_leader(lab) as leader:
        proxy = lab.proxy()
        followers = [address for node, address in zip(lab.cluster.nodes, proxy.addresses) if node != leader.id]
        driver = start_and_pass_survey(lab, proxy, followers)
        keep_busy(lab, driver)
        first = wait_for(lambda: searches(proxy), SEARCH_TIMEOUT, "a search", interval=0.2)[0]

        def has_stayed_busy():
            for address in (leader.http_address, leader.client_address):
                assert not is_connected(driver.process, address), "the client has connected to an address that a node named"
            return proxy.requests[-1].time > first.time + OBSERVATION

        wait_for(has_stayed_busy, TIMEOUT, "further requests", interval=0.2)
        assert leader.id not in {connection.node for connection in proxy.connections}, "the client has connected to the leader"
        # A busy proxy can see the first search late.
        count = sum(search.time < first.time + SEARCH_INTERVAL / 2 for search in searches(proxy))
        assert count == 1, f"the client has searched {count} times"
