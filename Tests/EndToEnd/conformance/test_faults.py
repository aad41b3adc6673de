"""Exclusion and progress while nodes and networks fail."""

import random
import time

import pytest

from harness.cluster import Cluster
from harness.connections import is_connected
from harness.driver import TIMEOUT
from harness.fault_proxy import DROP, DROP_RESPONSE, RESET_AT_RESPONSE, Fault
from harness.gateway import paused, start_http
from harness.timing import say, wait_for

TTL = 8


def start_at(lab, node):
    """Starts drivers until one has chosen the node. All miss it with a probability of 10^-9."""
    for _ in range(50):
        driver = lab.start(lab.addresses(sorted(lab.cluster.nodes.values(), key=lambda other: other is not node)))
        driver.send("get", name=lab.name).result()
        if is_connected(driver.process, *lab.addresses([node])):
            return driver
        driver.kill()
    raise AssertionError(f"no client has chosen node {node.id}")


def hold_wait_and_watch(lab, node):
    """Starts three clients of a node. Returns a function that checks that none of them has noticed a fault."""
    holder = start_at(lab, node).hold(lab.name, ttl=TTL)
    tenure = holder.started()
    waiter = start_at(lab, node).hold(lab.name, ttl=TTL, wait="forever")
    watch = start_at(lab, node).send("watch", prefix=lab.name, after=f"{tenure.token - 1}.0")
    wait_for(lambda: len(watch.changes) == 2, TIMEOUT, "the events of the holder and the waiter")

    def check():
        tenure.check_held(TTL + 1)
        holder.finish()
        waiter.started()
        wait_for(lambda: len(watch.changes) >= 4, 45, "the events of the handover")
        assert [change["kind"] for change in watch.changes] == ["granted", "queued", "released", "granted"]

    return check


def node_with_role(cluster, role):
    leader = cluster.leader()
    return leader if role == "leader" else next(node for node in cluster.running if node is not leader)


def test_clients_survive_a_killed_leader(lab):
    lab.cluster = start_http(lab.stage, nodes=3)
    node = lab.cluster.leader()
    check = hold_wait_and_watch(lab, node)
    node.kill()
    check()


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_clients_survive_a_paused_node(lab, role):
    lab.cluster = start_http(lab.stage, nodes=3)
    node = node_with_role(lab.cluster, role)
    check = hold_wait_and_watch(lab, node)
    with paused(node.process):
        check()


@pytest.mark.parametrize("role", ["leader", "follower"])
def test_clients_leave_a_node_that_is_isolated_from_the_others(lab, lan, role):
    lab.cluster = Cluster(lab.stage, "lan", http=True, lan=lan, insecure=True)
    lab.cluster.start()
    node = node_with_role(lab.cluster, role)
    check = hold_wait_and_watch(lab, node)
    lan.separate([node.machine], [other.machine for other in lab.cluster.running if other is not node])
    check()
    lan.heal()


def test_holder_stops_without_a_majority_and_leads_again_with_one(lab):
    lab.cluster = start_http(lab.stage, nodes=3)
    call = lab.start().send("lead", name=lab.name, ttl_ms=3000)
    tenure = call.started()
    stopped = lab.cluster.running[:2]
    for node in stopped:
        node.kill()
    tenure.wait_for_interruption(5)
    for node in stopped:
        node.start()
    call.started(2)


def random_fault(generator):
    delay = generator.uniform(0, 2.5)
    faults = [DROP, DROP_RESPONSE, RESET_AT_RESPONSE, Fault(delay=delay), Fault(response_delay=delay)]
    return generator.choice([*faults, Fault(duplicates_after=delay), Fault(duplicates_after=0), *[None] * 18])


@pytest.mark.timeout(150)
def test_contenders_take_turns_through_a_proxy_with_random_faults(lab):
    contenders = [lab.start_behind_proxy(timeout=3) for _ in range(3)]
    for _, proxy in contenders:
        proxy.rule = lambda request, generator=random.Random(random.random()): random_fault(generator)
    calls, end = {}, time.monotonic() + 30
    while time.monotonic() < end:
        for driver, proxy in contenders:
            call = calls.get(driver)
            if call is None or call.done:
                error = call and call.done.get("error")
                assert not error or error["code"] in ("held", "lost", "unreachable", "no_quorum", "outcome_unknown"), error
                calls[driver] = driver.hold(lab.name, ttl=1.5, wait=random.choice([0, 1, "forever", "forever"]))
            elif call.working and random.random() < 0.3:
                call.send("finish")
            if random.random() < 0.01:
                random.choice([proxy.silence, proxy.refuse])()
            elif random.random() < 0.1:
                proxy.reconnect()
        time.sleep(0.1)
    count = sum(len(call.tenures) for driver, _ in contenders for call in driver.calls)
    say(f"{count} tenures")
    assert count >= 5, f"only {count} tenures in 30 s"
    for driver, proxy in contenders:
        proxy.heal()
        driver.terminate()
    lab.wait_for_claims(0)
