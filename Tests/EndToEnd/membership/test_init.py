"""`leasehold init`: nothing else initializes a cluster, and it initializes none beside one that a node has seen."""

import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.command_line import CommandLine
from harness.declared import DeclaredCluster

ADVICE = "run leasehold init once"


@pytest.fixture
def declared(stage):
    cluster = DeclaredCluster(stage)
    cluster.variables = {}
    return cluster


def test_init_needs_an_administrator_or_the_configuration_of_a_node(stage, declared):
    for node in declared.declared:
        node.start(plaintext="accept")
    for node in declared.declared:
        node.await_log(ADVICE)
    assert "leasehold init" in declared.line.failure(69, "not_ready", "status")["message"]
    declared.line.table("cert", "client", declared.certificates, "worker")
    anonymous = CommandLine(stage.binary, declared.nodes[1].client_address)
    anonymous.failure(77, "denied", "init")
    for identity in ("client-worker", f"node-{declared.nodes[5].host}"):
        anonymous.failure(77, "denied", "init", "--tls", f"{declared.certificates}/{identity}")

    result = CommandLine(stage.binary, "").value(None, "init", "--config", declared.nodes[3].config)
    assert result == {"cluster": declared.settle()["cluster"], "initialized": True, "ready": True}
    assert declared.line.table("init") == f"cluster {result['cluster']} already exists; nothing was changed\n"


def test_concurrent_commands_at_different_nodes_initialize_one_cluster(declared):
    with ThreadPoolExecutor() as pool:
        runs = [pool.submit(declared.line.value, None, "init", "--endpoints", node.client_address) for node in declared.declared]
        for node in declared.declared:
            node.start()
    results = [run.result() for run in runs]
    assert {result["cluster"] for result in results} == {declared.settle()["cluster"]}
    assert sum(result["initialized"] for result in results) <= 1


def test_lost_disk_and_changed_list_initialize_no_second_cluster(declared):
    """The list a,b,c becomes c,d,e. Then c loses its disk, while a and b are silent and keep their majority."""
    old = declared.start()["cluster"]
    declared.line.value(None, "acquire", "boss", "--ttl", "10m")
    a, b, c, d, e = declared.nodes.values()
    for node in (d, e):
        node.declare(3, 4, 5)
        node.start()
    for node in (d, e):
        node.await_log(f"joins cluster {old}")
        node.kill()
    for node in (a, b):
        node.process.send_signal(signal.SIGSTOP)
    c.lose_disk()
    c.declare(3, 4, 5)
    for node in (c, d, e):
        node.start()

    c.await_log(f"waits for a node of cluster {old}")
    refusal = declared.line.failure(78, "wrong_cluster", "init", "--endpoints", c.client_address)
    assert f"has seen cluster {old}" in refusal["message"] and "To start from scratch" in refusal["message"]
    assert declared.line.run("acquire", "boss", "--endpoints", c.client_address, "--timeout", "1s")[0] == 69
    for node in (a, b):
        node.process.send_signal(signal.SIGCONT)
    assert declared.line.run("acquire", "boss", "--endpoints", a.client_address)[0] == 75

    # The advice of the refusal works.
    for node in declared.nodes.values():
        node.lose_disk()
    declared.declare(3, 4, 5)
    for node in (c, d, e):
        node.start()
    assert declared.init()["initialized"]


@pytest.mark.parametrize("names", [[3], [3, 4, 5]], ids=["alone", "together"])
def test_init_is_not_quicker_than_the_cluster_that_declares_an_emptied_node(declared, names):
    old = declared.start()["cluster"]
    emptied = declared.nodes[3]
    emptied.lose_disk()
    for number in reversed(names):
        declared.nodes[number].declare(*names)
        declared.nodes[number].start()
    assert old in declared.line.failure(78, "wrong_cluster", "init", "--endpoints", emptied.client_address)["message"]


def test_nodes_wait_for_volumes_that_are_mounted_late(declared):
    old = declared.start()["cluster"]
    for node in declared.declared:
        node.kill()
    for node in declared.declared:
        node.start(data=f"{node.data}-mount-point")
    assert declared.line.run("acquire", "boss", "--timeout", "3s")[0] == 69
    for node in declared.declared:
        node.await_log(ADVICE)
    for node in declared.declared:
        node.kill()
    assert declared.start()["cluster"] == old
