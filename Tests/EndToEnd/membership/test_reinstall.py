"""Clusters whose data directories are all deleted."""

import shutil


def delete_data(cluster):
    for node in cluster.nodes.values():
        node.kill()
        shutil.rmtree(node.data)
    cluster.is_initialized = False


def test_reinstalled_cluster_continues_above_the_old_tokens(cluster):
    client = cluster.client()
    before = [client.acquire(f"db/{number}", 60)[1] for number in range(20)][-1]
    delete_data(cluster)
    cluster.start()
    after = cluster.client().acquire("db/19", 60)[1]
    assert before < after < 1 << 53, f"token {after} after the reinstall, {before} before"
