"""`run` ends its command before the lease ends. It must still survive the faults that "Choose a TTL" lists for it."""

import pathlib
import signal
import time

import pytest

from harness import processes
from harness.timing import wait_for

#: Each runner begins at a random node, so some of them use the node that fails.
RUNNERS = 15

pytestmark = [pytest.mark.nightly, pytest.mark.alone]


@pytest.mark.parametrize(
    ("ttl", "flags", "role", "fault"),
    [
        (2, [], "leader", signal.SIGKILL),
        (4, [], "leader", signal.SIGSTOP),
        (15, ["--grace", "7s"], "leader", signal.SIGSTOP),
        (15, ["--grace", "7s"], "follower", signal.SIGSTOP),
    ],
    ids=["killed-leader", "frozen-leader", "long-grace-frozen-leader", "long-grace-frozen-follower"],
)
def test_commands_survive_the_failure_of_one_node(stage, cluster, line, ttl, flags, role, fault):
    runners = []
    for number in range(RUNNERS):
        started = pathlib.Path(stage.directory, f"started{number}")
        words = ["run", f"job/{number}", "--ttl", f"{ttl}s", *flags, "--", "sh", "-c", f"touch {started}; exec sleep 100"]
        runners.append(processes.start([line.binary, *words], env=line.environment))
        wait_for(started.exists, 10, "the start of a command")
        # This spreads the renewals over their interval.
        time.sleep(ttl / 3 / RUNNERS)
    leader = cluster.leader()
    node = leader if role == "leader" else next(node for node in cluster.running if node is not leader)
    node.process.send_signal(fault)
    time.sleep(ttl)
    statuses = [runner.poll() for runner in runners]
    node.process.kill()
    node.gone()
    for runner in runners:
        runner.terminate()
    assert statuses == [None] * RUNNERS
