"""Clusters whose data directories are all deleted, and `--expect-cluster`, which prevents a new start."""

import shutil

from harness.timing import wait_for


def delete_data(cluster):
    for node in cluster.nodes.values():
        node.kill()
        shutil.rmtree(node.data)


def test_reinstalled_cluster_continues_above_the_old_tokens(cluster):
    client = cluster.client()
    before = [client.acquire(f"db/{number}", 60)[1] for number in range(20)][-1]
    delete_data(cluster)
    cluster.start()
    after = cluster.client().acquire("db/19", 60)[1]
    assert before < after < 1 << 53, f"token {after} after the reinstall, {before} before"


def test_empty_nodes_that_expect_a_cluster_do_not_bootstrap(cluster, line):
    founders = list(cluster.nodes.values())
    old = line.value(None, "status")["cluster"]
    delete_data(cluster)
    for node in founders:
        node.start(expect_cluster=old)
    refusing = wait_for(lambda: [node for node in founders if not node.is_running], 30, "exit of an empty node")[0]
    assert refusing.gone() == 78, "exit status of an empty node that expects a cluster"
    assert not any(" bootstrapped " in node.said() for node in founders), "a cluster was bootstrapped"
    # The others may exit with 78 at any time, which a clean stop would not accept.
    for node in founders:
        node.process.kill()
        node.gone()


def test_node_starts_only_with_the_directory_of_the_expected_cluster(cluster, line):
    own = line.value(None, "status")["cluster"]
    cluster.agree()
    node = cluster.nodes[3]
    node.kill()
    node.start(expect_cluster=f"{int(own, 16) ^ 1:032x}")
    assert node.exit_within(30) == 78, "exit status with the directory of another cluster"
    node.start(expect_cluster=own)
    cluster.ready()
    cluster.agree()


def test_empty_node_joins_the_expected_cluster(cluster, line):
    cluster.options["expect-cluster"] = line.value(None, "status")["cluster"]
    line.value(None, "acquire", "db/a")
    learner = cluster.join(4)
    cluster.ready()
    cluster.agree()
    assert " snapshot_installed " not in learner.said(), "the new member did not get the log from its first entry"
