"""Scheduled jobs on several machines: `leasehold run --once-per`."""

import os

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import say, wait_for


class Host:
    """A machine whose cron starts the same jobs as the others."""

    def __init__(self, cluster, name):
        self.cluster, self.name = cluster, name

    def start(self, job, script):
        """Starts a job as cron does, without a terminal."""
        return processes.start(
            [
                self.cluster.binary,
                "run",
                job,
                "--once-per",
                "1m",
                "--ttl",
                "2s",
                "--holder",
                self.name,
                "--endpoints",
                self.cluster.endpoints,
                "--",
                "sh",
                "-c",
                script,
            ],
            stdout=-1,
            stderr=-1,
            text=True,
        )

    @staticmethod
    def mail(process):
        """Returns the exit status, and the output that cron would mail."""
        output, error = process.communicate(timeout=15)
        processes.forget(process)
        return process.returncode, output + error


@pytest.mark.timeout(40)
def test_schedule(stage):
    """Runs the same crontab on three machines. Each job succeeds once, even if machines fail, and the others send no mail."""
    cluster = Cluster(stage, "schedule")
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    first, second, third = (Host(cluster, name) for name in ("first", "second", "third"))
    ran = f"{stage.directory}/ran"

    def runs(job):
        with open(f"{ran}-{job}", encoding="utf-8") as file:
            return file.read().split()

    # A short job on a machine with a slow clock: the first run ends before the second one starts.
    for host in (first, second):
        assert host.mail(host.start("cron/short", f"echo {host.name} >>{ran}-short")) == (0, ""), f"job of {host.name}"
    assert runs("short") == ["first"], "runs of a short job on two machines"

    # Machines that start during a run wait, and accept its success.
    running = first.start("cron/long", f"echo first >>{ran}-long; sleep 2")
    wait_for(lambda: line.value(None, "get", "cron/long")["holders"], 5, "start of the long job")
    waiting = [host.start("cron/long", f"echo {host.name} >>{ran}-long") for host in (second, third)]
    for process in (running, *waiting):
        assert Host.mail(process) == (0, ""), "result of the long job"
    assert runs("long") == ["first"], "runs of a long job on three machines"

    # After a failure, or if a machine dies, the next one runs the job.
    assert first.mail(first.start("cron/failed", "exit 3"))[0] == 3, "exit status of a job that fails"
    dying = second.start("cron/failed", f"echo second >>{ran}-failed; sleep 30")
    wait_for(lambda: os.path.exists(f"{ran}-failed"), 5, "start on the second machine")
    waiting = third.start("cron/failed", f"echo third >>{ran}-failed")
    dying.kill()
    processes.forget(dying)
    assert Host.mail(waiting) == (0, ""), "result on the third machine after the second was killed"
    assert runs("failed") == ["second", "third"], "runs of a job that failed twice"

    # A job that was stopped may exit with 0 although its work is not done.
    stopped = first.start("cron/stopped", f"trap 'exit 0' TERM; echo first >>{ran}-stopped; while :; do sleep 0.1; done")
    # Not as soon as the lease is held: the shell has to set its trap first.
    wait_for(lambda: os.path.exists(f"{ran}-stopped"), 5, "start of the job that will be stopped")
    stopped.terminate()
    assert Host.mail(stopped)[0] == 0, "exit status of the stopped job"
    assert line.value(None, "get", "cron/stopped")["last_success"] is None, "last success of the stopped job"

    success = line.value(None, "get", "cron/short")["last_success"]
    assert success["holder"] == "first" and 0 < success["remaining_ms"] <= 45_000, f"unexpected last success: {success}"
    tenure = line.value(None, "history", "cron/short")
    assert [entry["succeeded"] for entry in tenure] == [True], "history of the short job"
    say("4 jobs ran on 3 machines: once after a success, and again after a failure")
    cluster.stop()


@pytest.mark.timeout(40)
def test_quarantine(stage):
    """A restored cluster grants no leases until its quarantine is over or an operator ends it."""
    old = Cluster(stage, "old", nodes=1)
    old.start()
    line = CommandLine(stage.binary, old.endpoints)
    line.value(None, "acquire", "jobs/a", "--ttl", "90s")
    file = f"{stage.directory}/leases.snapshot"
    saved = line.value(None, "snapshot", "save", file)
    assert saved["proposed_quarantine_ms"] == 120_000, "proposed quarantine after a lease of 90 s"
    old.stop()

    new = Cluster(stage, "new", nodes=1)
    node = new.nodes[1]
    line = CommandLine(stage.binary, new.endpoints)
    restored = line.value(
        None, "snapshot", "restore", file, "--data", node.data, "--id", "1", "--cluster", new.members, "--quarantine", "2m"
    )
    assert restored["quarantine_ms"] == 120_000, "quarantine of the restored cluster"
    node.start()
    new.ready()
    refused = line.failure(69, "quarantined", "acquire", "jobs/b", "--ttl", "5s", keys=["remaining_ms"])
    assert 100_000 < refused["remaining_ms"] <= 120_000, f"unexpected remaining quarantine: {refused}"
    assert 100_000 < line.value(None, "status")["quarantine_ms"] <= 120_000, "status shows no quarantine"
    line.failure(64, "usage", "quarantine", "end")
    assert line.value(["remaining_ms"], "quarantine", "end", "--force")["remaining_ms"] > 100_000, "no time was left"
    line.value(None, "acquire", "jobs/b", "--ttl", "5s")
    assert line.value(None, "status")["quarantine_ms"] == 0, "quarantine after its end"
    line.failure(75, "held", "acquire", "jobs/a", "--ttl", "5s", keys=["name", "holder", "token", "remaining_ms"])
    say("the proposed quarantine was 2 minutes, and ended early; new leases are granted at once")
    new.stop()
