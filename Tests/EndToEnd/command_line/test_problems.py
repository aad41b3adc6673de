"""`leasehold status` names the cause of each fault. The tests of full and hung disks are in `storage`."""

import pathlib
import re
import signal
import subprocess

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.declared import DeclaredCluster
from harness.gateway import API, Caller, followers, metrics_of
from harness.network import configure
from harness.paths import TOP
from harness.problems import await_health, await_metric, await_problem
from harness.secure_cluster import SecureCluster
from harness.shifted_clocks import with_faketime
from harness.slow_disks import SlowDisks
from harness.tls import create


@pytest.fixture
def secured(stage):
    cluster = DeclaredCluster(stage, machines=3)
    cluster.start()
    return cluster


@pytest.fixture
def machines(stage, lan):
    cluster = Cluster(stage, "machines", lan=lan, http=True, insecure=True)
    cluster.start()
    await_health(cluster)
    return cluster


def test_all_outputs_name_a_stopped_node(cluster, line):
    node, other = followers(cluster)
    node.kill()
    problems = await_problem(node, "node_unreachable", "Connection refused", alone=True)["problems"]
    assert list(problems[0]) == ["code", "node", "cause", "next_step"]
    table = line.table("status")
    assert f"\nnode {node.id}: " in table and "(node_unreachable)" in table
    assert max(map(len, table.splitlines())) <= 100
    for report in (
        Caller(other.http_address).get(API + "status"),
        line.failure(69, "unhealthy", "status", "--check", keys=["problems"]),
    ):
        assert (node.id, "node_unreachable") in [(one["node"], one["code"]) for one in report["problems"]]
    assert await_metric(other, "node_unreachable")["leasehold_failures_tolerated"] == 0
    other.await_log(f" cannot reach {node.peer_address}: Connection refused")


def test_manual_explains_each_code(cluster):
    codes = re.findall(r'leasehold_problems\{code="(\w+)"', " ".join(metrics_of(Caller(cluster.nodes[1].http_address))))
    page = (TOP / "Tools/manual/operate/monitoring.md").read_text().split("## Problems")[1].split("\n## ")[0]
    assert sorted(re.findall(r"^\| `(\w+)` \|", page, re.MULTILINE)) == sorted(codes)


def test_status_with_the_file_of_a_node_names_a_mistake_in_that_file(secured):
    node = secured.nodes[3]
    path = pathlib.Path(node.config)
    good = path.read_text()
    for mistake, words in (("backupdir = x", "backupdir"), ("election-timeout = 5h", "--election-timeout")):
        path.write_text(f"{good}{mistake}\n")
        await_problem(node, "configuration_invalid", words)
        assert "(configuration_invalid)" in CommandLine(secured.binary, "127.0.0.1:1").table("status", "--config", node.config)
    path.write_text(good)
    await_health(secured)


def test_member_with_another_ca(stage, secured):
    node = secured.nodes[3]
    node.kill()
    node.start(tls=f"{create(stage, 'other')}/node-{node.host}")
    await_problem(node, "node_unreachable", "certificate", alone=True)


def test_pending_stop(stage):
    cluster = Cluster(stage, "stopping", stop_wait="5m")
    cluster.start()
    lost, node = followers(cluster)
    lost.kill()
    node.process.send_signal(signal.SIGTERM)
    await_problem(node, "stop_waiting")
    cluster.destroy()


def test_failing_backups(stage):
    obstacle = pathlib.Path(stage.directory, "backups")
    obstacle.touch()
    cluster = Cluster(stage, "saving", nodes=1, backup_dir=obstacle, backup_every="1s")
    node = cluster.start()
    cluster.client().acquire("saved", 600)
    await_problem(node, "backup_failed", "--backup-dir")
    obstacle.unlink()
    await_health(cluster)


@pytest.mark.nightly
def test_name_that_does_not_resolve(namespace, stage):
    cluster = Cluster(stage, "typo", nodes=1)
    node = cluster.start()
    path = pathlib.Path(node.config)
    path.write_text(path.read_text().replace("nodes = ", "nodes = typo.invalid,"))
    await_problem(node, "automation_waiting", "does not resolve")
    node.await_log("does not resolve")
    error = CommandLine(stage.binary, "typo.invalid:7401").failure(69, "unreachable", "status", "--timeout", "2s")
    assert "does not resolve" in error["message"]


def test_follower_with_another_list(cluster):
    node = followers(cluster)[0]
    node.declare(node.id, cluster.leader().id)
    await_problem(node, "node_lists_differ", alone=True)


def test_certificate_near_its_end(stage):
    cluster = SecureCluster(stage, nodes=1)
    node = cluster.start()
    days = cluster.admin.value(None, "status")["nodes"][0]["certificate_days"]
    node.kill()
    node.start(before=with_faketime(f"FAKETIME=+{days - 3}d", "DONT_FAKE_MONOTONIC=1"))
    await_problem(node, "certificate_expires", line=cluster.line(f"{cluster.certs}/node-{node.host}"))


@pytest.mark.nightly
def test_fast_clock(cluster):
    node = followers(cluster)[0]
    node.kill()
    node.start(before=with_faketime("FAKETIME=+0 x1.05"))
    await_problem(node, "clock_wrong", "fast")
    await_metric(cluster.leader(), "clock_wrong")


def test_slow_syncs(stage):
    cluster, disks = Cluster(stage, "slow", nodes=1), SlowDisks(stage.directory)
    node = cluster.start(before=disks.prefix(1))
    with disks.delayed([1], 0.4):
        for number in range(3):
            cluster.client(attempt=10).acquire(f"slow/{number}", 600)
        await_problem(node, "disk_slow", "syncs", alone=True)


@pytest.mark.nightly
def test_peer_port_blocked_in_one_direction(machines):
    node = followers(machines)[0]
    node.machine.configure("nft", f"add rule ip faults input tcp dport {node.peer_address.split(':')[1]} drop")
    assert await_problem(node, "link_down", f"cannot reach {node.peer_address}", alone=True)["failures_tolerated"] == 0
    node.await_log("check the links")
    assert "restore a backup" not in node.said()


@pytest.mark.nightly
def test_node_that_is_cut_off(machines, lan):
    node = followers(machines)[0]
    lan.separate([node.machine], [other.machine for other in machines.running])
    assert await_problem(node, "node_cut_off", alone=True)["failures_tolerated"] == 0


@pytest.mark.nightly
def test_one_forwarded_port_shows_health_and_followers_that_cannot_reach_each_other(machines, lan):
    leader, (one, other) = machines.leader(), followers(machines)
    for node in (one, other):
        configure("ip", "route", "add", "unreachable", node.host)
    forwarded = CommandLine(machines.binary, leader.client_address)
    assert sorted(node["role"] for node in await_health(machines, forwarded)["nodes"]) == ["follower", "follower", "leader"]
    lan.separate([one.machine], [other.machine])
    assert await_problem(one, "link_down", f"node {other.id} cannot reach", line=forwarded)["failures_tolerated"] == 0
    assert await_metric(leader, "link_down")["leasehold_failures_tolerated"] == 0
    lan.heal()
    await_health(machines, forwarded)


@pytest.mark.nightly
@pytest.mark.alone
def test_healthy_cluster_under_load_has_no_problem(cluster, line):
    await_health(cluster)
    line.value(None, "settings", "set", "state-bytes", str(8 << 30))
    command = [cluster.binary, "bench", "acquire", "--connections", "4", "--depth", "16", "--duration", "15s"]
    load = processes.start(command, env=line.environment, stdout=subprocess.DEVNULL)
    while load.poll() is None:
        assert line.value(None, "status")["problems"] == []
    assert load.returncode == 0
