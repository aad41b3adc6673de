"""Rule 21: endpoints of several clusters, and clusters that replace another."""

import contextlib
import shutil
import time

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.fault_proxy import DROP, FaultProxy
from harness.gateway import SecureCluster, start_http
from harness.lone_endpoint import HOST, LoneEndpoint
from harness.network import Names
from harness.ports import free_base
from harness.relay import Relay
from harness.timing import wait_for


def check_refused(lab, call, *addresses, code="wrong_cluster"):
    wait_for(lambda: call.done or call.tenures, 30, "the end of the acquire")
    assert not call.tenures, "the work has started beside another cluster"
    error = call.error(code)
    assert "different clusters" in error["message"], error
    # A node that answers late is left out. The error of the Swift SDK has no addresses.
    assert lab.library.name == "swift" or sum(address in error["message"] for address in addresses) >= 2, error


def save_backup(lab):
    file = f"{lab.cluster.directory}/backup"
    lab.line.value(None, "backup", "save", file)
    return file


def restore(node, file):
    """Starts a stopped node as the only one of a restored cluster."""
    shutil.rmtree(node.data, ignore_errors=True)
    flags = ["--data", node.data, "--nodes", node.client_address, "--quarantine", "0s", "--force"]
    CommandLine(node.cluster.binary, node.client_address).value(None, "backup", "restore", file, *flags)
    node.declare(node.id)
    node.start()


@pytest.mark.short
@pytest.mark.for_run(is_short=True)
def test_rule21_endpoints_of_different_clusters_start_no_work(lab):
    lab.cluster, others = start_http(lab.stage), [Cluster(lab.stage, name, nodes=1, http=True) for name in "bc"]
    addresses = lab.addresses([cluster.nodes[1] for cluster in (lab.cluster, *others)])
    tenure = lab.start(addresses).hold(f"{lab.name}/earlier", ttl=3).started()
    for cluster in others:
        cluster.start()
    driver = lab.start(addresses)
    check_refused(lab, driver.hold(lab.name), *addresses)
    tenure.check_held(3)
    if lab.library.name == "run":
        return  # Every command exits at such endpoints, also if it would wait.
    candidate = driver.lead(lab.name)
    driver.wait_for_warning("different clusters")
    assert not candidate.tenures and not candidate.done, "the candidate has not waited"
    for cluster in (lab.cluster, *others):
        line = CommandLine(cluster.binary, cluster.endpoints)
        assert not line.value(None, "get", lab.name)["holders"], "a cluster has granted the lease"
    for cluster in others:
        cluster.nodes[1].kill()
    candidate.started(seconds=45)


@pytest.mark.for_run
@pytest.mark.parametrize("has_tls", [False, True], ids=["plain", "tls"])
def test_rule21_addresses_of_one_name_must_belong_to_one_cluster(lab, namespace, has_tls):
    name, port, hosts = "nodes.example", free_base() + 1, ["127.0.0.2", "127.0.0.3"]
    if has_tls:
        lab.cluster = SecureCluster(lab.stage, hosts=name, http_host=name)
        other = Cluster(lab.stage, "other", nodes=1, identity=lab.cluster.identity, http=True, **lab.cluster.options)
        other.start()
    else:
        lab.cluster, other = (start_http(lab.stage, http_host=name) for _ in range(2))
    names = Names(lab.stage.directory, *(f"{host} {name}" for host in hosts))
    with contextlib.ExitStack() as stack:
        for host, cluster in zip(hosts, (lab.cluster, other)):
            stack.callback(Relay(f"{host}:{port}", lab.addresses([cluster.nodes[1]])).close)
        driver = lab.start([f"{name}:{port}"], prefix=names.prefix, LEASEHOLD_TLS=lab.cluster.identity or "")
        check_refused(lab, driver.hold(lab.name), *hosts)


def start_remnant(stage):
    """Returns the last node of a cluster of three."""
    cluster = start_http(stage, nodes=3)
    for number in (2, 3):
        cluster.nodes[number].kill()
    wait_for(lambda: (cluster.nodes[1].status() or {"leader": True})["leader"] in (0, None), 30, "the loss of the leader")
    # A server can take 2 s to notice that.
    time.sleep(2)
    return cluster.nodes[1]


@pytest.mark.for_run
def test_rule21_cluster_without_a_leader_stops_no_work(lab):
    lab.cluster = start_http(lab.stage, nodes=3)
    addresses = lab.addresses([start_remnant(lab.stage), lab.cluster.nodes[1], lab.cluster.nodes[2]])
    # Each client begins at a random endpoint.
    for number in range(5):
        lab.start(addresses, timeout=5).hold(f"{lab.name}/{number}").started()


@pytest.mark.for_run
def test_rule21_stranger_grants_nothing_while_production_is_late(lab):
    lab.cluster = start_http(lab.stage, nodes=3)
    production = lab.proxy()
    stranger = FaultProxy("127.0.0.9", start_http(lab.stage), lab.library.is_native)
    with contextlib.closing(stranger):
        production.silence()
        addresses = production.addresses[:2] + stranger.addresses
        call = lab.start(addresses).hold(lab.name)
        wait_for(lambda: stranger.connections, 30, "a connection to the stranger")
        time.sleep(0.6)
        production.heal()
        check_refused(lab, call, *addresses)


@pytest.mark.for_run
def test_rule21_client_waits_beside_a_stranger_while_production_has_no_leader(lab):
    production = start_remnant(lab.stage).cluster
    addresses = lab.addresses([production.nodes[1], production.nodes[2], lab.cluster.nodes[1]])
    check_refused(lab, lab.start(addresses, timeout=3).hold(lab.name), *addresses, code="unreachable")


@pytest.mark.for_run
def test_rule21_one_reachable_endpoint_is_enough_for_a_short_wait(lab):
    silent = lab.proxy("127.0.0.8"), lab.proxy("127.0.0.9")
    for proxy in silent:
        proxy.silence()
    addresses = [proxy.addresses[0] for proxy in silent] + lab.addresses()[:1]
    lab.start(addresses).hold(lab.name, wait=1.5).started()


def test_rule21_endpoint_of_another_cluster_grants_nothing(lab):
    proxy, other = lab.proxy(), start_http(lab.stage)
    lab.start().hold(lab.name).started()
    proxy_and_other = proxy.addresses + lab.addresses(other.nodes.values())
    other.nodes[1].kill()
    driver = lab.start(proxy_and_other, timeout=3)
    driver.hold(lab.name).error("held")
    other.start()
    proxy.refuse()
    call = driver.hold(lab.name)
    wait_for(lambda: call.done or call.tenures, 20, "the end of the acquire")
    assert not call.tenures, "another cluster has granted the lease"


def test_rule21_candidate_moves_to_a_reinstalled_cluster(lab):
    lab.cluster = start_http(lab.stage)
    call = lab.start().send("lead", name=lab.name, ttl_ms=2000)
    call.started()
    node = lab.cluster.nodes[1]
    node.kill()
    shutil.rmtree(node.data)
    lab.cluster.is_initialized = False
    lab.cluster.start()
    call.started(2, seconds=45)


@pytest.mark.for_run
@pytest.mark.parametrize("survivor", [False, True], ids=["alone", "beside_an_old_node"])
def test_rule21_candidate_follows_a_restore_at_one_of_three_endpoints(lab, survivor):
    lab.cluster = start_http(lab.stage, nodes=3)
    file, holder = save_backup(lab), lab.caller().post("acquire", name=lab.name, ttl="10m")
    candidate = lab.start().lead(lab.name, ttl=3)
    lab.wait_for_claims(1, 1)
    for number in (1, 2) if survivor else (1, 2, 3):
        lab.cluster.nodes[number].kill()
    restore(lab.cluster.nodes[1], file)
    newcomer = lab.start().lead(f"{lab.name}/new", ttl=3)
    assert candidate.started(seconds=45).token > int(holder["token"])
    newcomer.started(seconds=45)


def test_rule21_client_follows_no_restore_while_the_old_cluster_leads(lab):
    lab.cluster, restored = start_http(lab.stage), Cluster(lab.stage, "restored", nodes=1, http=True).nodes[1]
    proxy = lab.proxy()
    driver = lab.start(proxy.addresses + lab.addresses([restored]), timeout=8)
    first = driver.hold(lab.name)
    first.started()
    first.finish()
    restore(restored, save_backup(lab))
    restored.cluster.ready()
    # The client must try the other endpoint.
    proxy.rule = lambda request: DROP if request.is_command("acquire") else None
    candidate = driver.lead(lab.name)
    time.sleep(18)
    assert not candidate.tenures, "the client has left a cluster that has a leader"
    proxy.heal()
    candidate.started()
    lab.wait_for_claims(1)


@pytest.mark.for_run
def test_rule21_one_foreign_address_of_three_attracts_no_client_while_production_has_no_leader(lab, namespace):
    lab.cluster, stranger = start_http(lab.stage, nodes=3, http_host=HOST), start_http(lab.stage, http_host=HOST)
    targets = lab.addresses([stranger.nodes[1], lab.cluster.nodes[1], lab.cluster.nodes[2]])
    endpoint = LoneEndpoint(lab, targets)
    endpoint.offer(targets[1:])
    lab.caller().post("acquire", name=lab.name, ttl="10m")
    candidate = endpoint.start().lead(lab.name, ttl=3)
    lab.wait_for_claims(1, 1)
    for number in (2, 3):
        lab.cluster.nodes[number].kill()
    endpoint.offer(targets)
    time.sleep(5)
    newcomer = endpoint.start().lead(f"{lab.name}/new", ttl=3)
    time.sleep(20)
    assert not candidate.tenures and not newcomer.tenures, "another cluster has granted the lease"
    assert not candidate.done, "the candidate has not waited"


@pytest.mark.parametrize("replacement", ["reinstall", "restore"])
def test_rule21_candidate_of_one_name_moves_to_the_replacement(lab, namespace, replacement):
    lab.cluster = start_http(lab.stage, nodes=3, http_host=HOST)
    file = save_backup(lab)
    lab.caller().post("acquire", name=lab.name, ttl="10m")
    candidate = LoneEndpoint(lab, lab.addresses()).start().lead(lab.name, ttl=3)
    lab.wait_for_claims(1, 1)
    for node in lab.cluster.nodes.values():
        node.lose_disk()
    if replacement == "restore":
        restore(lab.cluster.nodes[1], file)
    else:
        lab.cluster.is_initialized = False
        lab.cluster.start()
    candidate.started(seconds=45)


def test_rule21_node_with_an_unused_ipv6_address_speaks_for_its_name(lab, namespace):
    lab.cluster = start_http(lab.stage, http_host=HOST)
    names = Names(lab.stage.directory, f"::1 {HOST}", f"127.0.0.1 {HOST}")
    call = lab.start([lab.addresses()[0].replace("127.0.0.1", HOST)], prefix=names.prefix).lead(lab.name, ttl=2)
    call.started()
    lab.cluster.nodes[1].lose_disk()
    lab.cluster.is_initialized = False
    lab.cluster.start()
    call.started(2, seconds=45)
