"""Rule 5: a client adds little to the load of nodes that are slow."""

import time

import pytest

from harness import errors
from harness.driver import TIMEOUT
from harness.fault_proxy import DROP, Fault
from harness.timing import wait_for

#: A renewal is due every 5 s, and waits 3 s for a node.
TTL = 15


def renewals(proxy):
    return [request for request in proxy.requests if request.is_command("renew")]


def hold_at_slow_nodes(lab, delay, renewal_count):
    """Delays the answer to each renewal. Returns the number of attempts, and of connections since the grant."""
    driver, proxy = lab.start_behind_proxy()
    proxy.rule = lambda request: Fault(response_delay=delay) if request.is_command("renew") else None
    # A long grace makes `run` retry sooner than the libraries, because it ends its command that much earlier.
    tenure = driver.hold(lab.name, ttl=TTL, grace_ms=500).started()
    # The proxy may still be accepting a connection of the survey.
    time.sleep(1)
    earlier = len(proxy.connections)
    tenure.check_held(renewal_count * TTL / 3 + 1)
    return len(renewals(proxy)), len(proxy.connections) - earlier


@pytest.mark.for_run
def test_rule05_slow_answer_causes_no_further_attempt(lab):
    attempts, connections = hold_at_slow_nodes(lab, delay=1.8, renewal_count=3)
    assert attempts <= 3, f"{attempts} attempts for 3 renewals"
    assert connections == 0, f"{connections} new connections"


@pytest.mark.for_run
def test_rule05_very_slow_nodes_keep_their_connections(lab):
    attempts, connections = hold_at_slow_nodes(lab, delay=4, renewal_count=5)
    assert connections <= 2, f"{connections} new connections"
    assert attempts <= 10, f"{attempts} attempts for 5 renewals"


@pytest.mark.not_for("swift", reason="it does not speak HTTP")
def test_rule05_slow_node_has_one_open_attempt(lab):
    driver, proxy = lab.start_behind_proxy()
    driver.hold(lab.name, ttl=TTL).started()
    slow, no_leader = proxy.node_in_use(lab.name), Fault(answer=errors.table()["unreachable"].http_response())
    proxy.rule = lambda request: DROP if request.node == slow else no_leader

    def times():
        return [request.time for request in renewals(proxy) if request.node == slow]

    # After half of the TTL, the connection counts as dead.
    wait_for(lambda: len(times()) >= 2, TIMEOUT, "the replacement of the attempt")
    assert times()[1] - times()[0] > 6, f"attempts at the slow node: {times()}"
