"""What `revoke` and `run` say about a revocation."""

import pytest

from command_line.test_run_finished_work import WAIT, start
from harness.cluster import Cluster


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "revoked", nodes=1)
    cluster.start()
    return cluster


@pytest.mark.parametrize(
    ("trap", "result"),
    [("exit 0", "has finished"), ("exit 3", "has exited with status 3"), ("-", "was killed by SIGTERM")],
)
def test_report_of_a_revocation_says_how_the_command_has_ended(line, tmp_path, trap, result):
    runner = start(line, tmp_path, "--ttl", "4s", script=f"trap '{trap}' TERM; echo started; {WAIT}")
    runner.stdout.readline()
    line.value(None, "revoke", tmp_path.name, "--grace", "10m")
    assert runner.wait(30) == 79
    assert f"the command {result}" in runner.stderr.read()
