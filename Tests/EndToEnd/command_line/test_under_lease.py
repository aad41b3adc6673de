"""Commands of successive `leasehold run` processes never overlap, whichever process is killed or stopped."""

import itertools
import json
import os
import pathlib
import select
import shutil
import signal
import sys
import threading
import time

import pytest

from harness import paths, processes
from harness.cluster import Cluster
from harness.timing import percentile, say, wait_for
from programs.worker import identity

NAME = "jobs/exclusive"
TTL = 2.0
CONTENDERS = 3
MODES = ["plain", "stubborn", "forks", "stubborn,forks"]
WORKER = paths.PROGRAMS / "worker.py"


class Contender(threading.Thread):
    """Runs the worker under the lease repeatedly, and records the exit status of each run."""

    def __init__(self, cluster, directory, modes):
        super().__init__(daemon=True)
        self.cluster, self.directory, self.modes = cluster, directory, modes
        self.is_over = False
        self.process = None
        self.ends = {}

    def run(self):
        while not self.is_over:
            self.process = processes.start(
                [
                    self.cluster.binary,
                    "run",
                    NAME,
                    "--ttl",
                    f"{TTL:g}s",
                    "--wait",
                    "forever",
                    "--endpoints",
                    self.cluster.endpoints,
                    "--",
                    sys.executable,
                    str(WORKER),
                    self.directory,
                    next(self.modes),
                ],
                stdout=open(f"{self.directory}/run.log", "ab"),
                stderr=open(f"{self.directory}/run.log", "ab"),
            )
            pid = self.process.pid
            self.ends[pid] = self.process.wait()
            processes.forget(self.process)


class Scene:
    """The output of the workers, and the processes behind them."""

    def __init__(self, directory, contenders):
        self.directory, self.contenders = directory, contenders
        open(f"{directory}/workers", "w", encoding="utf-8").close()
        open(f"{directory}/beats", "w", encoding="utf-8").close()

    def last(self):
        """Token and process of the last line."""
        with open(f"{self.directory}/beats", "rb") as file:
            file.seek(max(0, os.fstat(file.fileno()).st_size - 200))
            lines = file.read().split(b"\n")
        if len(lines) < 2 or not lines[-2]:
            return None
        token, pid, _ = lines[-2].split()
        return int(token), int(pid)

    def after(self, token, seconds):
        """Waits for a worker with a higher token. Returns its token and process."""

        def find():
            last = self.last()
            return last if last and last[0] > token else None

        return wait_for(find, seconds, f"a worker after token {token}")

    def behind(self, token):
        """The contender, runner, guardian and command of a token."""

        def find():
            for contender in self.contenders:
                for guardian in processes.children_of(contender.process.pid):
                    for command in processes.children_of(guardian):
                        with open(f"/proc/{command}/environ", "rb") as file:
                            if f"LEASE_TOKEN={token}".encode() in file.read().split(b"\0"):
                                return contender, contender.process.pid, guardian, command
            return None

        return wait_for(find, 5, f"the processes of token {token}")

    def end(self, contender, runner, seconds=10):
        """Waits for the end of a runner. Returns its exit status."""
        wait_for(lambda: runner in contender.ends, seconds, f"the end of runner {runner}")
        return contender.ends[runner]


def kill_runner(stage, _cluster, contender, runner, _guardian, _command):
    """Kills the runner."""
    os.kill(runner, signal.SIGKILL)
    assert stage.end(contender, runner) == -signal.SIGKILL, "exit status of a killed runner"


def stop_runner(stage, _cluster, contender, runner, _guardian, command):
    """Stops the runner, and resumes it when another client holds the lease."""
    token = stage.last()[0]
    os.kill(runner, signal.SIGSTOP)
    stage.after(token, 4 * TTL + 10)
    assert identity(command) is None, "the command of a stopped runner outlived its lease"
    os.kill(runner, signal.SIGCONT)
    assert stage.end(contender, runner) == 79, "exit status of a runner that was stopped"


def kill_command(stage, _cluster, contender, runner, _guardian, command):
    """Kills the command."""
    os.kill(command, signal.SIGKILL)
    assert stage.end(contender, runner) == 128 + signal.SIGKILL, "exit status after the command was killed"


def stop_command(stage, _cluster, contender, runner, _guardian, command):
    """Stops the command, then kills the runner."""
    os.kill(command, signal.SIGSTOP)
    os.kill(runner, signal.SIGKILL)
    stage.end(contender, runner)


def kill_guardian(stage, _cluster, contender, runner, guardian, _command):
    """Kills the guardian."""
    os.kill(guardian, signal.SIGKILL)
    assert stage.end(contender, runner) == 128 + signal.SIGKILL, "exit status after the guardian was killed"


def terminate(stage, _cluster, contender, runner, _guardian, command):
    """Sends SIGTERM to the runner. Kills the command if it ignores that."""
    os.kill(runner, signal.SIGTERM)
    time.sleep(0.3)
    if identity(command) is not None:
        os.kill(command, signal.SIGKILL)
    status = stage.end(contender, runner)
    assert status in (128 + signal.SIGTERM, 128 + signal.SIGKILL), f"a runner exited with {status} after SIGTERM"


def cut_off(stage, cluster, contender, runner, _guardian, _command):
    """Stops the cluster until the command has ended."""
    cut(stage, cluster, contender, runner)


def cut_off_alone(stage, cluster, contender, runner, guardian, _command):
    """Stops the cluster and the guardian."""
    os.kill(guardian, signal.SIGSTOP)
    cut(stage, cluster, contender, runner)


def cut(stage, cluster, contender, runner):
    nodes = [node.process for node in cluster.nodes.values()]
    processes.signal_all(nodes, signal.SIGSTOP)
    try:
        assert stage.end(contender, runner, 2 * TTL + 10) == 79, "exit status of a runner without a cluster"
    finally:
        processes.signal_all(nodes, signal.SIGCONT)


HARM = [kill_runner, stop_runner, kill_command, stop_command, kill_guardian, terminate, cut_off, cut_off_alone]


@pytest.mark.timeout(240)
def test_under_lease(stage):
    """Commands under one lease never overlap, although runners, guardians, commands and nodes are killed and stopped."""
    cluster = Cluster(stage, "under-lease")
    cluster.start()
    directory = f"{stage.directory}/work"
    os.makedirs(directory)
    modes = itertools.cycle(MODES)
    contenders = [Contender(cluster, directory, modes) for _ in range(CONTENDERS)]
    seen = Scene(directory, contenders)
    for contender in contenders:
        contender.start()

    token = 0
    for number, harm in enumerate(HARM * 2):
        token, _ = seen.after(token, 30)
        time.sleep(0.2 + number % 3 * 0.25)
        harm(seen, cluster, *seen.behind(token))
    seen.after(token, 30)
    for contender in contenders:
        contender.is_over = True
    for contender in contenders:
        os.kill(contender.process.pid, signal.SIGKILL)

    workers = [line.split() for line in pathlib.Path(f"{directory}/workers").read_text(encoding="utf-8").splitlines()]
    wait_for(lambda: all(identity(pid) != started for _, pid, started in workers), 5, "the end of all workers")
    verify(directory, len(workers))
    replaced(stage, cluster)
    at_a_terminal(cluster)


def replaced(stage, cluster):
    """A waiting runner still runs its command after an upgrade has replaced the program."""
    program = f"{stage.directory}/leasehold"
    shutil.copy(cluster.binary, program)
    at = ["--endpoints", cluster.endpoints]
    _, held, _ = processes.run([cluster.binary, "acquire", "jobs/replaced", "--ttl", "60s", "-o", "json", *at], 10)
    waiting = processes.start(
        [program, "run", "jobs/replaced", "--ttl", "5s", "--wait", "forever", *at, "--", "sh", "-c", "exit 7"]
    )
    client = [cluster.binary, "get", "jobs/replaced", "-o", "json", *at]
    wait_for(lambda: json.loads(processes.run(client, 10)[1])["waiter_count"] == 1, 10, "a runner in the queue")
    os.unlink(program)
    processes.run([cluster.binary, "release", "jobs/replaced", "--claim", str(json.loads(held)["claim"]), *at], 10)
    assert waiting.wait(20) == 7, "exit status of a command whose runner's program was replaced"
    processes.forget(waiting)
    say("a waiting runner ran its command after its program was replaced")


def at_a_terminal(cluster):
    """A script can read from its terminal after the guardian of a foreground command was killed."""
    near, far = os.openpty()
    # The first terminal that a session leader opens becomes its controlling terminal.
    script = """exec <>"$0" >&0 2>&0; "$1" run jobs/terminal --ttl 5s --endpoints "$2" -- sleep 1000; echo "status $?"
        read word; echo "read $word" """
    shell = processes.start(["sh", "-c", script, os.ttyname(far), cluster.binary, cluster.endpoints], start_new_session=True)

    def command():
        for runner in processes.children_of(shell.pid):
            for guardian in processes.children_of(runner):
                if os.tcgetpgrp(near) in processes.children_of(guardian):
                    return guardian
        return None

    os.kill(wait_for(command, 10, "a command in the foreground of its terminal"), signal.SIGKILL)
    shown = b""

    def shows(words):
        nonlocal shown
        if select.select([near], [], [], 0)[0]:
            shown += os.read(near, 4096)
        return words in shown

    wait_for(lambda: shows(b"status 137"), 10, "the end of the run")
    os.write(near, b"hello\n")
    wait_for(lambda: shows(b"read hello"), 5, "a line from the terminal")
    shell.wait(5)
    processes.forget(shell)
    os.close(near)
    os.close(far)
    say("the script got its terminal back after the guardian was killed")


def verify(directory, workers):
    """Checks that all lines of a token come before those of the next one."""
    overlaps = pathlib.Path(f"{directory}/overlaps")
    assert not overlaps.exists(), f"commands of two holders overlapped: {overlaps.exists() and overlaps.read_text()}"
    gaps, last_token, last_time, count = [], None, 0, 0
    with open(f"{directory}/beats", encoding="utf-8") as beats:
        for line in beats:
            token, _, now = (int(field) for field in line.split())
            count += 1
            if last_token is not None and token != last_token:
                assert token > last_token, f"token {token} wrote after token {last_token}"
                assert now > last_time, f"token {token} started {last_time - now} ns before the end of token {last_token}"
                gaps.append((now - last_time) / 1e9)
            # Several processes write under one token. The last of their lines counts.
            last_time = max(last_time, now) if token == last_token else now
            last_token = token
    say(
        f"{len(gaps) + 1} tokens, {workers} workers, {count} lines, no overlap; pause between two tokens "
        f"{min(gaps) * 1000:.0f} / {percentile(gaps, 0.5) * 1000:.0f} / {max(gaps) * 1000:.0f} ms (min, median, max) with a TTL "
        f"of {TTL:g} s"
    )
