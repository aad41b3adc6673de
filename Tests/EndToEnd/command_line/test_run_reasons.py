"""Why the work of `leasehold run` has failed, as `history`, `job list` and the audit log show it."""

import json
import pathlib
import signal

import pytest

from harness.background import await_holder, await_tenure, start
from harness.cluster import Cluster
from harness.timing import wait_for

JOB = ("--once-for", "Q4")


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "reasons", nodes=1, audit=f"{module_stage.directory}/reasons/audit")
    cluster.start()
    return cluster


@pytest.fixture
def name(stage):
    return pathlib.Path(stage.directory).name


def start_work(stage, line, *words):
    """Starts a run, and waits until its command runs."""
    flag = pathlib.Path(stage.directory, "started")
    run = start(line, "run", *words, "--", "sh", "-c", f"touch '{flag}'; exec sleep 1000")
    wait_for(flag.exists, 30, "the start of the command")
    return run


def ending(line, name):
    tenure = await_tenure(line, name)
    return tenure["result"], tenure["failure_reason"]


@pytest.mark.parametrize(
    "words, status, reason",
    [
        (["--", "sh", "-c", "echo secret; exit 3"], 3, "exit status 3"),
        (["--", "sh", "-c", "kill -KILL $$"], 137, "killed by SIGKILL"),
        (["--", "/missing/secret"], 127, "program not found"),
        (["--", "/dev/null"], 126, "program not runnable"),
        (["--max-hold", "1s", "--", "sleep", "1000"], 124, "stopped: --max-hold was exceeded"),
    ],
    ids=["status", "signal", "missing", "unrunnable", "max-hold"],
)
def test_failed_job_has_its_reason_everywhere(cluster, line, name, words, status, reason):
    assert line.run("run", name, *JOB, *words)[0] == status
    assert ending(line, name) == ("failed", reason)
    (job,) = line.value(None, "job", "list", name)
    assert (job["unrepaired"], job["last_failure"]["failure_reason"]) == (["Q4"], reason)
    assert f"failed ({reason})" in line.table("history", name)
    assert reason in line.table("job", "list", name, "--wide")

    def audited():
        lines = map(json.loads, pathlib.Path(cluster.directory, "audit").read_text().split("\n")[:-1])
        return [one for one in lines if (one.get("action"), one.get("name")) == ("end", name)]

    (end,) = wait_for(audited, 30, "the line in the audit log")
    assert (end["occurrence"], end["result"], end["failure_reason"]) == ("Q4", "failed", reason)


def test_success_has_no_reason(line, name):
    for lease, flags, result in [(f"{name}/plain", (), None), (f"{name}/job", JOB, "succeeded")]:
        assert line.run("run", lease, *flags, "--", "true")[0] == 0
        assert ending(line, lease) == (result, None)


def test_each_of_several_leases_gets_the_reason(line, name):
    assert line.run("run", f"{name}/a", f"{name}/b", "--", "sh", "-c", "exit 3")[0] == 3
    assert ending(line, f"{name}/a") == ending(line, f"{name}/b") == ("failed", "exit status 3")


def test_release_that_saves_a_record_has_the_reason(line, name):
    script = "trap 'echo half >$LEASE_RECORD; exit 0' TERM; sleep 1000 & wait"
    assert line.run("run", name, "--record", "--max-hold", "3s", "--", "sh", "-c", script)[0] == 124
    assert line.value(None, "record", "get", name)["content"] == "half\n"
    assert ending(line, name) == ("failed", "stopped: --max-hold was exceeded")


@pytest.mark.parametrize(
    "flags, number, expected",
    [
        ((), signal.SIGTERM, (None, None)),
        (JOB, signal.SIGTERM, ("failed", "stopped: leasehold run received SIGTERM")),
        (JOB, signal.SIGKILL, ("failed", "stopped: leasehold run was killed")),
    ],
    ids=["plain", "job", "killed"],
)
def test_signal_to_the_runner(stage, line, name, flags, number, expected):
    start_work(stage, line, name, *flags).send_signal(number)
    assert ending(line, name) == expected


def test_running_job_and_its_revocation(stage, line, name):
    run = start_work(stage, line, name, *JOB, "--holder", "worker", "--ttl", "9s")
    holder = await_holder(line, name)
    (job,) = line.value(None, "job", "list", name)
    assert (holder["occurrence"], holder["revocation"]) == ("Q4", None)
    assert (job["running"]["holder"], job["running"]["granted_at_ms"]) == ("worker", holder["granted_at_ms"])
    assert line.value(None, "list", name)[0]["holders"][0]["granted_at_ms"] == holder["granted_at_ms"]
    for command, text in [
        ("get", "since"),
        ("list", "held for"),
        ("history", "still held"),
        ("job list --wide", "running since"),
    ]:
        assert text in line.table(*command.split(), name).lower()

    line.table("revoke", name, "--note", "INC-12")
    assert run.wait(30) == 79
    assert "INC-12" in run.stderr.read()
    tenure = await_tenure(line, name)
    assert (tenure["reason"], tenure["note"], tenure["failure_reason"]) == ("revoked", "INC-12", "stopped: a lease was revoked")
    assert "INC-12" in line.table("history", name)
    assert line.value(None, "job", "list", name)[0]["last_failure"]["note"] == "INC-12"


def test_failed_partition_has_a_reason(line, name):
    start(line, "run", name, "--partitions", "1", "--", "sh", "-c", "exit 3")
    assert ending(line, f"{name}/0") == ("failed", "exit status 3")


@pytest.mark.parametrize("number, reason", [(signal.SIGTERM, None), (signal.SIGKILL, "stopped: leasehold run was killed")])
def test_stopped_worker(stage, line, name, number, reason):
    start_work(stage, line, name, "--partitions", "1").send_signal(number)
    assert await_tenure(line, f"{name}/0")["failure_reason"] == reason
