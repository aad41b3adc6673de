"""Clusters whose data directories are all deleted."""

import shutil

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import say, wait_for


@pytest.mark.timeout(90)
def test_reinstall(stage):
    """A reinstalled cluster continues above the old tokens. --expect-cluster forbids the bootstrap."""
    cluster = Cluster(stage, "reinstall")
    founders = list(cluster.nodes.values())
    cluster.start()
    line = CommandLine(cluster.binary, cluster.endpoints)
    old = line.value(None, "status")["cluster"]
    client = cluster.client()
    before = [client.acquire(f"db/{number}", 60)[1] for number in range(20)][-1]

    delete_data(cluster)
    for node in founders:
        node.start(expect_cluster=old)
    refusing = wait_for(lambda: [node for node in founders if not node.is_running], 10, "exit of an empty node")[0]
    assert refusing.gone() == 78, "exit status of an empty node that expects a cluster"
    assert not any(" bootstrapped " in node.said() for node in founders), "a cluster was bootstrapped"

    delete_data(cluster)
    cluster.start()
    after = cluster.client().acquire("db/19", 60)[1]
    assert before < after < 1 << 53, f"token {after} after the reinstall, {before} before"

    new = line.value(None, "status")["cluster"]
    founders[2].kill()
    founders[2].start(expect_cluster=old)
    assert founders[2].exit_within(10) == 78, "exit status with the directory of another cluster"
    founders[2].start(expect_cluster=new)
    cluster.options["expect-cluster"] = new
    learner = cluster.join(4)
    cluster.ready()
    cluster.agree()
    assert " snapshot_installed " not in learner.said(), "the new member did not get the log from its first entry"
    say(f"token {after} follows {before}; with --expect-cluster, empty nodes exit with 78, and a new member joins")


def delete_data(cluster):
    for node in cluster.running:
        node.process.kill()
        node.gone()
    for node in cluster.nodes.values():
        shutil.rmtree(node.data)
