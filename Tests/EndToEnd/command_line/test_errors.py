"""How commands report mistakes, missing answers, and output that cannot be written."""

import re
import signal

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CANCEL, GRANT, RELEASE, CommandLine


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "errors", nodes=1)
    cluster.start()
    return cluster


def in_shell(line, words, end):
    """Runs a command with a redirection or a pipe after it."""
    return processes.run(["bash", "-c", f"{line.binary} {words} {end}"], 30, env=line.environment)


def test_mistyped_command_gets_a_suggestion(line):
    line.failure(64, "usage", "acquir", "x")
    _, _, error = line.run("acquir", "x")
    assert "acquire" in error, f"no suggestion for a mistyped command: {error!r}"


def test_mistyped_flag_gets_a_suggestion(line):
    _, _, error = line.run("acquire", "x", "--tll", "5s")
    assert "--ttl" in error, f"no suggestion for a mistyped flag: {error!r}"


def test_acquire_without_a_ttl_is_refused_and_points_to_run(line):
    status, _, error = in_shell(line, "acquire no/ttl", "")
    assert status == 64
    assert "--ttl is missing" in error and "leasehold run no/ttl -- COMMAND" in error
    assert line.value(None, "get", "no/ttl")["holders"] == []


def test_unknown_claim_is_refused(line):
    line.failure(79, "claim_unknown", "renew", "work/nightly", "--claim", "c999999999")
    line.failure(79, "claim_unknown", "release", "work/nightly", "--claim", "c999999999")


def test_address_without_a_node_is_unreachable(cluster, line):
    nobody = f"127.0.0.1:{cluster.base + 9}"
    line.failure(69, "unreachable", "status", "--endpoints", nobody, "--timeout", "300ms")
    line.failure(69, "unreachable", "get", "x", "--endpoints", nobody, "--timeout", "300ms")


def test_journal_inspect_refuses_a_missing_directory(stage, line):
    line.failure(74, "io_error", "journal", "inspect", f"{stage.directory}/nothing")


@pytest.mark.parametrize(
    "words",
    ["--help", "status", "list", "get x", "node list", "backup save {directory}/lost"],
    ids=lambda words: words.split()[0].strip("-"),
)
def test_output_to_a_full_disk_is_an_error(stage, line, words):
    line.value(GRANT, "acquire", f"listed/{words.split()[0]}", "--ttl", "10m")
    status, _, error = in_shell(line, words.format(directory=stage.directory), ">/dev/full")
    assert status == 74, f"exit status of {words} with a full disk ({error.strip()})"
    assert "No space left" in error, f"{words} with a full disk reports another error: {error!r}"


def test_acquire_that_cannot_write_its_output_reports_the_claim(line):
    status, _, error = in_shell(line, "acquire lost --ttl 10m -o json", ">/dev/full")
    match = re.search(r'"name": "lost", "claim": "(c\d+)", "token": "\d+"}$', error.strip())
    assert status == 74 and match, f"an acquire with a full disk does not report the claim: {status} {error!r}"
    assert line.value(RELEASE, "release", "lost", "--claim", match[1])["released"] is True, "release of that claim"


def test_closed_pipe_is_no_error(line):
    status, _, error = in_shell(line, "status", "| true; exit ${PIPESTATUS[0]}")
    assert (status, error) == (0, ""), "status with a closed pipe"


def test_acquire_with_an_unknown_outcome_can_be_cancelled(stage):
    # The request must arrive before the leader notices that it has no quorum. Afterwards it would be refused.
    cluster = Cluster(stage, "uncertain", election_timeout="2s")
    leader = cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    line.value(GRANT, "acquire", "certain")
    followers = [node.process for node in cluster.running if node is not leader]
    processes.signal_all(followers, signal.SIGSTOP)
    unknown = line.run(
        "acquire", "uncertain", "--ttl", "10m", "--timeout", "1500ms", "--endpoints", leader.client_address, "-o", "json"
    )
    processes.signal_all(followers, signal.SIGCONT)
    assert (unknown[0], unknown[1]) == (76, ""), f"acquire without a quorum ({unknown[2]})"
    request = re.search(r'"request": "([0-9a-f]{16}-\d+)"', unknown[2].splitlines()[-1])
    assert request, f"the error has no request ID: {unknown[2]}"
    cancelled = line.value(CANCEL, "cancel", "uncertain", request[1], "--timeout", "25s")
    assert cancelled["cancelled"] is True, "whether the acquire was cancelled"
    cluster.agree()
    assert line.value(None, "get", "uncertain")["holders"] == [], "holders after the cancel"
    # A leader that is stopped together with its followers waits an election timeout for a successor.
    cluster.check_logs()
    cluster.destroy()
