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
    ("trap", "result"), [("exit 0", "has finished"), ("exit 3", "has exited with status 3"), ("-", "was killed by SIGTERM")]
)
def test_report_of_a_revocation_says_how_the_command_has_ended(line, tmp_path, trap, result):
    runner = start(line, tmp_path, "--ttl", "4s", script=f"trap '{trap}' TERM; echo started; {WAIT}")
    runner.stdout.readline()
    line.value(None, "revoke", tmp_path.name, "--grace", "10m")
    assert runner.wait(30) == 79
    assert f"the command {result}" in runner.stderr.read()


def test_revoke_warns_if_its_grace_adds_no_time(line, tmp_path):
    def warns(name, *words, by_claim=False):
        claim = line.value(None, "acquire", f"{tmp_path.name}/{name}", "--ttl", "10m")["claim"]
        status, _, error = line.run("revoke", *words, *(["--claim", claim] if by_claim else []))
        assert status == 0, error
        return "adds no time for 1 holder" in error

    assert warns("a", f"{tmp_path.name}/a", "--grace", "1m")
    assert warns("b", f"{tmp_path.name}/b", "--grace", "1m", by_claim=True)
    assert warns("c", "--prefix", f"{tmp_path.name}/", "--force", "--grace", "1m")
    assert not warns("d", f"{tmp_path.name}/d", "--grace", "11m")
    assert not warns("e", f"{tmp_path.name}/e")
