"""Rules 5, 22 and 25: one name or one load balancer is as good as a list of nodes."""

import contextlib
import time

import pytest

from harness import errors
from harness.command_line import CommandLine
from harness.driver import TIMEOUT
from harness.fault_proxy import Fault
from harness.gateway import SecureCluster, followers, paused, start_http
from harness.lone_endpoint import HOST, LoneEndpoint
from harness.network import Names, configure
from harness.timing import say, wait_for

speaks_http = pytest.mark.not_for("swift", reason="it does not speak HTTP")
DEFAULT_TTL = 15


def start_behind_proxy(lab, is_balancer=False):
    """Returns a lone endpoint, and the proxy through which it leads to three new nodes."""
    lab.cluster = start_http(lab.stage, nodes=3, http_host=HOST)
    proxy = lab.proxy()
    return LoneEndpoint(lab, proxy.addresses, is_balancer), proxy


@contextlib.contextmanager
def failed(lan, node, fault):
    if fault == "is_killed":
        node.kill()
    elif fault == "loses_power":
        lan.separate([node.machine], lan.machines)
    elif fault == "is_cut_off":
        lan.separate([node.machine], [other.machine for other in node.cluster.nodes.values() if other is not node])
    with paused(node.process) if fault == "hangs" else contextlib.nullcontext():
        yield
    lan.heal()


def start_on_machines(lab, lan, has_tls):
    if has_tls:
        return SecureCluster(lab.stage, nodes=3, hosts=HOST, lan=lan, http_host=HOST)
    return start_http(lab.stage, nodes=3, lan=lan, insecure=True, http_host=HOST)


@pytest.mark.short
@pytest.mark.for_run
def test_rule05_holder_of_one_name_leaves_a_silent_node(lab, namespace):
    endpoint, proxy = start_behind_proxy(lab)
    tenure = endpoint.start().hold(lab.name, ttl=4).started()
    proxy.silence(proxy.node_in_use(lab.name))
    tenure.check_held(4.2)


@pytest.mark.for_run
@pytest.mark.parametrize(
    "case",
    [
        "name-leader-is_killed-plain",
        "name-leader-hangs-plain",
        "name-leader-loses_power-tls",
        "name-follower-is_cut_off-tls",
        "balancer-leader-hangs-tls",
        "balancer-leader-is_cut_off-plain",
        "hiding_balancer-follower-loses_power-plain",
    ],
)
def test_rule05_lone_endpoint_survives_the_failure_of_a_node(lab, lan, case):
    form, role, fault, security = case.split("-")
    lab.cluster = start_on_machines(lab, lan, has_tls=security == "tls")
    node = lab.cluster.leader() if role == "leader" else followers(lab.cluster)[0]
    targets = lab.addresses([node, *(other for other in lab.cluster.nodes.values() if other is not node)])
    endpoint = LoneEndpoint(lab, targets, is_balancer=form != "name")
    # The holder and the waiter connect to the node that will fail.
    endpoint.offer(targets[:1])
    holder = endpoint.start().hold(lab.name, ttl=DEFAULT_TTL)
    tenure = holder.started()
    waiter = endpoint.start().hold(lab.name, ttl=DEFAULT_TTL, wait="forever")
    line = CommandLine(lab.cluster.binary, lab.cluster.endpoints, LEASEHOLD_TLS=lab.cluster.identity or "")
    wait_for(lambda: line.value(None, "get", lab.name)["waiter_count"], TIMEOUT, "the claim of the waiter")
    endpoint.offer(targets[1:])
    rival = endpoint.start().hold(lab.name, wait="forever")
    newcomers = [endpoint.start() for _ in range(3)]
    # The failure comes shortly before a renewal.
    time.sleep(max(1, tenure.started_at + 4 - time.monotonic()))
    endpoint.offer(targets)
    if form == "hiding_balancer":
        endpoint.hide(targets)
    with failed(lan, node, fault):
        calls = [driver.hold(f"{lab.name}/{number}", ttl=DEFAULT_TTL, wait=10) for number, driver in enumerate(newcomers)]
        time.sleep(2)
        if form != "name":
            endpoint.offer(targets[1:])
        tenure.check_held(DEFAULT_TTL)
        waits = [round(call.started().started_at - call.sent_at, 1) for call in calls]
        say(f"new clients have waited {waits} s")
        assert max(waits) < 10, f"new clients have waited {waits} s"
        holder.finish()
        wait_for(lambda: waiter.tenures or rival.tenures, TIMEOUT, "a successor")
        assert waiter.tenures, "the waiter has lost its place"


@pytest.mark.parametrize("fault", ["hangs", "is_cut_off"])
def test_rule16_watch_of_one_name_leaves_a_failed_node(lab, lan, fault):
    lab.cluster = start_on_machines(lab, lan, has_tls=False)
    leader, nodes = lab.cluster.leader(), followers(lab.cluster)
    targets = lab.addresses([*nodes, leader])
    endpoint = LoneEndpoint(lab, targets)
    endpoint.offer(targets[:1])
    watch = endpoint.start().send("watch", prefix=lab.name)
    time.sleep(2)
    endpoint.offer(targets)
    with failed(lan, nodes[0], fault):
        CommandLine(lab.cluster.binary, leader.client_address).value(None, "acquire", lab.name, "--ttl", "10m")
        wait_for(lambda: watch.changes or watch.done, 40, "the event")
        assert [change["kind"] for change in watch.changes] == ["granted"], watch.done


@pytest.mark.for_run
@pytest.mark.parametrize("form", ["name", "balancer"])
def test_rule22_slow_nodes_behind_a_lone_endpoint_keep_their_connections(lab, namespace, form):
    endpoint, proxy = start_behind_proxy(lab, is_balancer=form == "balancer")
    # A long grace makes `run` retry sooner than the libraries, because it ends its command that much earlier.
    tenure = endpoint.start().hold(lab.name, ttl=DEFAULT_TTL, grace_ms=500).started()
    # The proxy may still be accepting a connection of the survey.
    time.sleep(1)
    earlier = len(proxy.connections)
    tenure.check_held(5)
    assert len(proxy.connections) == earlier, "a calm client has opened another connection"
    proxy.requests.clear()
    proxy.rule = lambda request: Fault(response_delay=4) if request.is_command("renew") else None
    tenure.check_held(25)
    # These are the limits for a list.
    attempts, connections = sum(request.is_command("renew") for request in proxy.requests), len(proxy.connections) - earlier
    assert connections <= 2, f"{connections} new connections"
    assert attempts <= 10, f"{attempts} attempts for 5 renewals"


@speaks_http
def test_rule22_client_leaves_the_node_to_which_a_balancer_has_led_all_its_connections(lab, namespace):
    endpoint, proxy = start_behind_proxy(lab, is_balancer=True)
    no_leader = Fault(answer=errors.table()["unreachable"].http_response())
    proxy.rule = lambda request: no_leader if request.node == 1 else None
    endpoint.offer(proxy.addresses[:1])
    call = endpoint.start().send("get", name=lab.name)
    wait_for(lambda: len(proxy.requests) >= 6, TIMEOUT, "two rounds of attempts")
    endpoint.offer(proxy.addresses[1:])
    call.result()


def test_rule22_clients_of_one_name_begin_at_different_nodes(lab, namespace):
    endpoint, proxy = start_behind_proxy(lab)
    proxy.silence()
    first_nodes = set()
    # Correct clients miss a node with a probability of 10^-8.
    for _ in range(48):
        count, driver = len(proxy.connections), endpoint.start()
        driver.send("get", name=lab.name)
        first_nodes.add(wait_for(lambda: proxy.connections[count:], TIMEOUT, "a connection")[0].node)
        driver.kill()
        if len(first_nodes) == 3:
            return
    raise AssertionError(f"all clients begin at the nodes {first_nodes}")


@pytest.mark.for_run
def test_rule25_holder_of_one_name_leaves_a_silent_node_during_a_dns_outage(lab, namespace):
    endpoint, proxy = start_behind_proxy(lab)
    tenure = endpoint.start().hold(lab.name, ttl=DEFAULT_TTL).started()
    with endpoint.names.outage(is_silent=True):
        proxy.silence(proxy.node_in_use(lab.name))
        tenure.check_held(DEFAULT_TTL + 1)


@pytest.mark.for_run
def test_rule25_client_races_ipv4_against_silent_ipv6(lab, namespace):
    lab.cluster = start_http(lab.stage, http_host=HOST)
    port = lab.addresses()[0].split(":")[1]
    configure("nft", "table ip6 silence { chain input { type filter hook input priority 0; policy drop; }; }")
    names = Names(lab.stage.directory, f"::1 {HOST}", f"127.0.0.1 {HOST}")
    # Without a race, only a further attempt could succeed. The second endpoint delays that attempt by several seconds.
    silent = lab.proxy()
    silent.silence()
    call = lab.start([f"{HOST}:{port}", *silent.addresses], prefix=names.prefix).hold(lab.name)
    assert call.started().started_at - call.sent_at < 6, "the grant is late"
