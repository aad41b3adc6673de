"""`leasehold run --once-per` and `--once-for`: several machines start the same job, and it succeeds once."""

import json
import os
import pathlib
import signal
import subprocess
import sys

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import check_documented
from harness.timing import wait_for


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "schedule", nodes=1)
    cluster.start()
    return cluster


@pytest.fixture
def runs(stage):
    """The file to which each run of a job appends the name of its machine."""
    path = pathlib.Path(stage.directory, "runs")
    path.touch()
    return path


def start(line, host, job, script, *flags, ttl="60s", occurrence="monday"):
    """Starts a job as cron does, without a terminal."""
    command = [
        line.binary,
        "run",
        job,
        "--once-for",
        occurrence,
        *flags,
        "--ttl",
        ttl,
        "--holder",
        host,
        "--",
        "sh",
        "-c",
        script,
    ]
    return processes.start(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=line.environment)


def mail(process):
    """Returns the exit status, and the output that cron would mail."""
    output, _ = process.communicate(timeout=30)
    return process.returncode, output


def test_machine_that_starts_after_a_success_skips_the_job(line, runs):
    for host in ("first", "second"):
        assert mail(start(line, host, "cron/short", f"echo {host} >>{runs}")) == (0, ""), f"job of {host}"
    assert runs.read_text().split() == ["first"], "runs of a short job on two machines"


def test_skip_names_the_run_of_its_own_occurrence(line):
    for host, day in (("first", "monday"), ("second", "tuesday")):
        assert mail(start(line, host, "cron/days", "echo $LEASE_OCCURRENCE", occurrence=day)) == (0, day + "\n")
    status, output = mail(start(line, "third", "cron/days", "false", "-o", "json"))
    assert (status, [json.loads(output)[key] for key in ("already_done", "occurrence", "holder")]) == (
        0,
        [True, "monday", "first"],
    )


def test_waiting_and_later_machines_give_up_after_the_last_attempt(line, runs):
    job = ("cron/limited", f"echo ran >>{runs}; sleep 60", "--max-attempts", "1")
    failing = start(line, "first", *job)
    wait_for(runs.read_text, 30, "the first attempt")
    waiting = start(line, "second", *job, ttl="3s")
    wait_for(lambda: line.value(None, "get", "cron/limited")["waiter_count"] == 1, 30, "the waiting machine")
    failing.terminate()
    for status, output in (mail(waiting), mail(start(line, "third", *job))):
        assert status != 0 and "attempts_exhausted" in output, output
    assert runs.read_text() == "ran\n"


def test_success_shows_in_get_and_history(stage, line):
    assert mail(start(line, "first", "cron/shown", "true")) == (0, "")
    success = line.value(None, "get", "cron/shown")["last_success"]
    assert success["holder"] == "first" and success["occurrence"] == "monday", f"unexpected last success: {success}"
    tenure = line.value(None, "history", "cron/shown")
    assert [entry["succeeded"] for entry in tenure] == [True], "history of the short job"


def test_machines_that_start_during_a_run_wait_and_accept_its_success(stage, line, runs):
    gate = pathlib.Path(stage.directory, "gate")
    running = start(line, "first", "cron/long", f"echo first >>{runs}; until [ -e {gate} ]; do sleep 0.05; done")
    wait_for(runs.read_text, 30, "start of the long job")
    # A waiter learns of the success at its next renewal, after a third of its TTL.
    waiting = [start(line, host, "cron/long", f"echo {host} >>{runs}", ttl="6s") for host in ("second", "third")]
    wait_for(lambda: line.value(None, "get", "cron/long")["waiter_count"] == 2, 30, "two waiting machines")
    gate.touch()
    for process in (running, *waiting):
        assert mail(process) == (0, ""), "result of the long job"
    assert runs.read_text().split() == ["first"], "runs of a long job on three machines"


def test_next_machine_runs_a_job_that_has_failed(line, runs):
    assert mail(start(line, "first", "cron/failed", "exit 3"))[0] == 3, "exit status of a job that fails"
    assert mail(start(line, "second", "cron/failed", f"echo second >>{runs}")) == (0, "")
    assert runs.read_text().split() == ["second"], "runs of a job that failed"


def test_next_machine_runs_a_job_whose_machine_has_died(line, runs):
    dying = start(line, "second", "cron/died", f"echo second >>{runs}; sleep 60", ttl="2s")
    wait_for(runs.read_text, 30, "start on the second machine")
    waiting = start(line, "third", "cron/died", f"echo third >>{runs}")
    dying.kill()
    assert mail(waiting) == (0, ""), "result on the third machine after the second was killed"
    assert runs.read_text().split() == ["second", "third"], "runs of a job whose machine died"


def test_stopped_job_is_no_success_although_it_exits_with_0(line, runs):
    stopped = start(line, "first", "cron/stopped", f"trap 'exit 0' TERM; echo first >>{runs}; while :; do sleep 0.1; done")
    # Not as soon as the lease is held: the shell has to set its trap first.
    wait_for(runs.read_text, 30, "start of the job that will be stopped")
    stopped.terminate()
    assert mail(stopped)[0] == -signal.SIGTERM, "exit status of the stopped job"
    assert line.value(None, "get", "cron/stopped")["last_success"] is None, "last success of the stopped job"


def test_job_is_no_success_if_it_has_ended_before_run_sees_the_signal(line, runs):
    stopped = start(line, "first", "cron/service", f"trap 'exit 0' TERM; echo $$ >>{runs}; while :; do sleep 0.1; done")
    wait_for(runs.read_text, 30, "start of the job")
    command = int(runs.read_text())
    stopped.send_signal(signal.SIGSTOP)
    for process in (stopped.pid, command):
        os.kill(process, signal.SIGTERM)
    wait_for(lambda: not os.path.exists(f"/proc/{command}"), 30, "the end of the command")
    stopped.send_signal(signal.SIGCONT)
    assert mail(stopped)[0] == -signal.SIGTERM
    assert line.value(None, "get", "cron/service")["last_success"] is None


@pytest.mark.parametrize("name, key, succeeds", [("interrupt", b"\x03", False), ("quit", b"\x1c", False), ("enter", b"\n", True)])
def test_job_is_no_success_after_a_signal_of_its_terminal(line, runs, name, key, succeeds):
    near, far = os.openpty()
    # Scripts often end their own group with TERM, which is no interruption.
    program = f"""
import os, pathlib, select, signal
for number in (signal.SIGINT, signal.SIGQUIT, signal.SIGTERM):
    signal.signal(number, lambda *_: os._exit(0))
pathlib.Path("{runs}").write_text("started")
while not select.select([0], [], [], 0.05)[0]:
    pass
os.killpg(0, signal.SIGTERM)
"""
    # The first terminal that a session leader opens becomes its controlling terminal.
    at_terminal = ["env", "--default-signal", "sh", "-c", 'exec "$@" <>"$0" >&0', os.ttyname(far)]
    command = [
        line.binary,
        "run",
        f"terminal/{name}",
        "--once-for",
        "monday",
        "--ttl",
        "60s",
        "--",
        sys.executable,
        "-c",
        program,
    ]
    job = processes.start(at_terminal + command, start_new_session=True, env=line.environment)
    wait_for(runs.read_text, 30, "start of the job")
    assert os.tcgetpgrp(near) != job.pid, "the command is not in the foreground"
    os.write(near, key)
    assert job.wait(30) == (0 if succeeds else -signal.SIGINT)
    os.close(near)
    os.close(far)
    assert line.value(None, "job", "list", f"terminal/{name}")[0]["done"] == (["monday"] if succeeds else [])


def test_jobs_shows_the_last_success_and_failure_until_the_job_is_forgotten(line):
    assert mail(start(line, "first", "listed/a", "exit 3"))[0] == 3
    assert "failing" in line.table("job", "list", "listed/")
    assert mail(start(line, "second", "listed/a", "true")) == (0, "")
    (job,) = check_documented(line, "job list", "listed/")
    assert (job["last_failure"]["holder"], job["last_failure"]["reason"]) == ("first", "failed")
    assert (job["last_success"]["holder"], job["failing"], job["period_ms"]) == ("second", False, None)
    check_documented(line, "job forget", "listed/a")
    assert line.value(None, "job", "list", "listed/") == []


def test_invalid_flags_are_explained(line):
    for flags, advice in (
        ("--force", "add --schedule"),
        ("--max-attempts 2", "add --schedule"),
        ("--schedule 0 9 1 1 1 --zone UTC", "into quotes"),
        ("--cron @daily", "use --schedule"),
        ("--once-per 31d", "week, month"),
        ("--once-per 1d --once-for a", "not both"),
        ("--once-per 1d --at 03:00 --zone Mars/Olympus", "time zone"),
        ("--once-per month", "--at '28 22:00' --zone Europe/Berlin"),
        ("--once-per 2h --zone UTC", "--at"),
        ("--once-per day --at 03:00", "--zone UTC"),
        ("--once-per day --at 03:00 --zone EST", "America/New_York"),
        ("--once-for a --zone UTC", "needs --schedule or --once-per"),
        ("--once-for " + "a" * 65, "64 bytes"),
    ):
        status, _, error = line.run("run", "cron/a", *flags.split(), "--", "true")
        assert status == 64 and advice in error, f"result with {flags}: {error}"
