"""A cluster with explicit IDs moves to `--nodes`, as the page "Run three servers" describes."""

import signal

import pytest

from harness.cluster import Node
from harness.declared import DeclaredCluster
from harness.deployment import succeed
from harness.timing import wait_for


@pytest.mark.nightly
def test_nodes_move_one_by_one_and_keep_their_ids_and_leases(stage):
    cluster = DeclaredCluster(stage, machines=3)
    members = ",".join(f"{node.id}={node.peer_address}/{node.client_address}" for node in cluster.declared)

    def wait_until_ready(node):
        wait_for(lambda: cluster.line.run("health", node.client_address, "--ready")[0] == 0, 60, "readiness", 0.2)

    for node in cluster.declared:
        succeed([stage.binary, "cert", "node", cluster.certificates, str(node.id)])
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(type(node), "arguments", Node.arguments)
            node.start(cluster=members, tls=f"{cluster.certificates}/node-{node.id}")
    for node in cluster.declared:
        wait_until_ready(node)
    before = cluster.report()
    assert before["automation"] is None
    holder = cluster.hold("db/writer")

    for node in cluster.declared:
        node.process.send_signal(signal.SIGTERM)
        assert node.exit_within(30) == 0
        node.start()
        wait_until_ready(node)
        # A leader with the list must leave the members alone that do not have it yet.
        cluster.line.value(None, "transfer-leader", str(node.id))
    after = cluster.settle()
    assert (after["cluster"], [node["id"] for node in after["nodes"]]) == (before["cluster"], [1, 2, 3])
    assert holder.poll() is None, "the lease was lost"
