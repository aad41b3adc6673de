"""Rules 23 to 25: rolled-back clusters, the cause of a loss, and DNS outages."""

import signal

import pytest

from harness.driver import TIMEOUT
from harness.fault_proxy import DROP_RESPONSE
from harness.gateway import SecureCluster, followers, start_http
from harness.network import Names
from harness.rollback import SnapshottedNode
from harness.timing import wait_for


def test_rule23_client_accepts_no_grant_between_a_rollback_and_the_restore(lab):
    volume = SnapshottedNode(lab.stage)
    lab.cluster = volume.cluster
    driver = lab.start()
    leader = driver.send("lead", name=lab.name, ttl_ms=3000)
    token = leader.started().token
    volume.roll_back()
    wait_for(lambda: leader.tenures[1:] or "was rolled back" in str(driver.messages), TIMEOUT, "the warning of the standby")
    assert not leader.tenures[1:], "the work has started under a lower token"
    lab.wait_for_claims(0)
    assert volume.advance(400) > token
    assert "leasehold backup restore" in driver.hold("other").error("cluster_rolled_back")["message"]
    assert not leader.tenures[1:], "the standby has not waited for the restore"
    volume.restore()
    assert leader.started(2, seconds=45).token > token


@pytest.mark.short
def test_rule23_grant_that_was_overtaken_is_no_rollback(lab):
    driver, proxy = lab.start_behind_proxy(timeout=TIMEOUT)
    proxy.drop_retries(f"{lab.name}/slow", DROP_RESPONSE)
    slow = driver.hold(f"{lab.name}/slow")
    lab.wait_for_claims(1, name=f"{lab.name}/slow")
    proxy.reset()
    token = driver.hold(f"{lab.name}/fast").started().token
    proxy.heal()
    proxy.reset()
    assert slow.started().token < token


@pytest.mark.for_run
def test_rule24_loss_names_a_pause(lab):
    driver = lab.start()
    call = driver.hold(lab.name, ttl=2)
    call.started()
    driver.signal(signal.SIGSTOP)
    lab.wait_for_claims(0)
    driver.signal(signal.SIGCONT)
    assert call.error("lost")["reason"] == "process_paused"


@pytest.mark.parametrize("fault", ["silence", "refuse"])
@pytest.mark.for_run
def test_rule24_loss_names_unreachable_nodes(lab, fault):
    driver, proxy = lab.start_behind_proxy()
    call = driver.hold(lab.name, ttl=4)
    call.started()
    getattr(proxy, fault)()
    message = call.error("lost")["message"]
    assert "no node answered" in message and proxy.host in message, f"another cause: {message}"


@pytest.mark.parametrize("uses_tls", [False, True], ids=["plain", "tls"])
@pytest.mark.for_run
def test_rule24_loss_names_a_cluster_without_a_leader(lab, uses_tls):
    lab.cluster = SecureCluster(lab.stage, nodes=3) if uses_tls else start_http(lab.stage, nodes=3)
    call = lab.start(LEASEHOLD_TLS=lab.cluster.identity or "").hold(lab.name, ttl=6)
    call.started()
    for node in followers(lab.cluster):
        node.kill()
    message = call.error("lost")["message"]
    assert "the cluster had no leader" in message and lab.addresses(lab.cluster.running)[0] in message, (
        f"another cause: {message}"
    )


@pytest.mark.parametrize("is_silent", [False, True], ids=["refused", "silent"])
@pytest.mark.for_run
def test_rule25_holder_reconnects_during_a_dns_outage(lab, namespace, is_silent):
    lab.cluster = start_http(lab.stage, http_host="node.example")
    proxy = lab.proxy()
    names = Names(lab.stage.directory, f"{proxy.host} node.example")
    driver = lab.start([proxy.addresses[0].replace(proxy.host, "node.example")], prefix=names.prefix)
    tenure = driver.hold(lab.name, ttl=4).started()
    with names.outage(is_silent):
        # Go caches the file `hosts` for 5 s.
        for _ in range(2):
            proxy.reset()
            tenure.check_held(7)


def test_rule25_error_says_that_a_name_does_not_resolve(lab, namespace):
    driver = lab.start(["node.example:7401"], timeout=1, prefix=Names(lab.stage.directory).prefix)
    message = driver.send("get", name=lab.name).error("unreachable")["message"]
    assert "does not resolve" in message and "node.example" in message, message
