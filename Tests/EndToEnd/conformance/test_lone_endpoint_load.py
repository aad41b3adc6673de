"""Rule 5: with slow nodes, one name causes no more load than a list."""

import time

import pytest

from harness.fault_proxy import Fault
from harness.gateway import SecureCluster
from harness.lone_endpoint import HOST, LoneEndpoint
from harness.timing import say

#: A renewal is due every 5 s, and waits 3 s for a node.
TTL = 15
#: The seconds by which each answer to a renewal is late.
DELAY = 4
RENEWALS = 5
#: The hosts of the two clients' proxies. The nodes have 127.0.0.1 to 3.
PROXY_HOSTS = {"list": "127.0.0.4", "name": "127.0.0.5"}


@pytest.mark.for_run
def test_rule05_one_name_loads_slow_nodes_no_more_than_a_list(lab, namespace):
    """The cluster has TLS, so each connection is also a handshake."""
    lab.cluster = SecureCluster(lab.stage, nodes=3, hosts=f"{HOST},{PROXY_HOSTS['list']}")
    proxies = {form: lab.proxy(host) for form, host in PROXY_HOSTS.items()}
    drivers = {
        "list": lab.start(proxies["list"].addresses, LEASEHOLD_TLS=lab.cluster.identity),
        "name": LoneEndpoint(lab, proxies["name"].addresses).start(),
    }
    for proxy in proxies.values():
        proxy.rule = lambda request: Fault(response_delay=DELAY) if request.is_command("renew") else None
    # With a long grace, chance decides whether `run` sends a third attempt before the answer.
    tenures = {form: driver.hold(f"{lab.name}/{form}", ttl=TTL, grace_ms=500).started() for form, driver in drivers.items()}
    for tenure in tenures.values():
        tenure.check_held(tenure.started_at + RENEWALS * TTL / 3 - time.monotonic())

    def count(form, events):
        # In the first second, the proxy may still be accepting a connection of the survey.
        return sum(1 < event.time - tenures[form].started_at < RENEWALS * TTL / 3 for event in events)

    renewals = {form: [sent for sent in proxy.requests if sent.is_command("renew")] for form, proxy in proxies.items()}
    attempts = {form: count(form, renewals[form]) for form in proxies}
    connections = {form: count(form, proxy.connections) for form, proxy in proxies.items()}
    say(f"attempts: {attempts}, new connections: {connections}")
    assert attempts["list"] > RENEWALS, "the delay has caused no further attempt"
    assert attempts["name"] <= attempts["list"], f"one name causes more than a list: {attempts} attempts"
    assert connections["name"] <= connections["list"], f"one name causes more than a list: {connections} connections"
