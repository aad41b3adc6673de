"""The load generator of the comparison has its own copy of the protocols, which a change of the node can break."""

import subprocess

import pytest

from harness import libraries
from harness.cluster import Cluster
from harness.deployment import succeed
from harness.paths import TOP


# The first build also compiles Go's standard library.
@pytest.mark.timeout(600)
def test_generator_acquires_and_releases_with_both_protocols(stage):
    program, sources = f"{stage.directory}/load", TOP / "Tools/benchmarks/compare/load"
    succeed(["go", "build", "-buildvcs=false", "-o", program], 500, cwd=sources, env=libraries.tool_environment())
    cluster = Cluster(stage, "single", nodes=1, http=True)
    cluster.start()
    node = cluster.nodes[1]
    for protocol, address in (("native", node.client_address), ("http", node.http_address)):
        flags = [f"-protocol={protocol}", f"-address={address}", "-workload=cycle", "-clients=2", "-duration=100ms"]
        # It checks each response, and that a rival is refused.
        succeed([program, *flags], stdin=subprocess.DEVNULL)
