"""`leasehold run`: the commands of successive holders never overlap, whichever process is killed or stopped."""

import contextlib
import os
import pathlib
import random
import select
import shutil
import signal
import sys
import time

import pytest

from harness import paths, processes
from harness.cluster import Cluster
from harness.command_line import GRANT, RELEASE
from harness.timing import milliseconds, say, wait_for
from programs.worker import identity

WORKER = paths.PROGRAMS / "worker.py"
#: The TTL in seconds where a test waits for the expiration, and where the lease must be released instead.
SHORT, LONG = 2, 600
#: The worker that is hardest to end: it ignores SIGTERM, and starts a daemon.
HARDEST = "stubborn,forks"


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "run", nodes=1)
    cluster.start()
    return cluster


class Handover:
    """A runner whose worker writes under a lease, and a second runner that waits for the lease."""

    def __init__(self, stage, line, mode, ttl):
        self.directory, self.line = pathlib.Path(stage.directory), line
        self.name = f"jobs/{self.directory.name}"
        for file in ("workers", "beats"):
            (self.directory / file).touch()
        self.runner = self._start(mode, ttl)
        wait_for(lambda: len(self._workers()) == 1 + ("forks" in mode) and self._beats(), 30, "the first worker")
        self.token = self._beats()[0][0]
        (self.guardian,) = processes.children_of(self.runner.pid)
        # The daemon is a child of the guardian too, but in a session of its own.
        (self.command,) = (
            int(pid) for _, pid, _ in self._workers() if os.getsid(int(pid)) in (int(pid), os.getsid(self.guardian))
        )
        self.successor = self._start("plain", LONG)
        wait_for(lambda: line.value(None, "get", self.name)["waiter_count"] == 1, 30, "a runner in the queue")
        if ttl != LONG:
            # The fault comes at any point between two renewals.
            time.sleep(random.uniform(0, 0.7))

    def _start(self, mode, ttl):
        # By default, a stubborn daemon would get 10 s after the end of its command.
        grace = ["--grace", "500ms"] if ttl == LONG else []
        command = [sys.executable, WORKER, self.directory, mode]
        words = ["run", self.name, "--ttl", f"{ttl}s", *grace, "--wait", "forever", "--", *command]
        with open(self.directory / "run.log", "ab") as log:
            return processes.start([self.line.binary, *words], stdout=log, stderr=log, env=self.line.environment)

    def _rows(self, file):
        return [text.split() for text in (self.directory / file).read_text().split("\n")[:-1]]

    def _workers(self):
        """Token, process ID and start time of each worker."""
        return self._rows("workers")

    def _beats(self):
        """Token, process ID and time of each line that a worker has written."""
        return [tuple(map(int, row)) for row in self._rows("beats")]

    def exit_status(self):
        return self.runner.wait(timeout=30)

    def wait_for_successor(self):
        wait_for(lambda: self._beats()[-1][0] > self.token, 30, f"a worker after token {self.token}", interval=0.05)

    def check_no_overlap(self):
        """Checks that all lines of the first worker come before those of its successor."""
        self.wait_for_successor()
        self.successor.terminate()
        self.successor.wait(timeout=30)
        wait_for(lambda: all(identity(pid) != started for _, pid, started in self._workers()), 30, "the end of all workers")
        overlaps = self.directory / "overlaps"
        assert not overlaps.exists(), f"commands of two holders overlapped: {overlaps.exists() and overlaps.read_text()}"
        beats = self._beats()
        for (last_token, _, _), (token, _, _) in zip(beats, beats[1:]):
            assert token >= last_token, f"token {token} wrote after token {last_token}"
        ended = max(now for token, _, now in beats if token == self.token)
        began, token = min((now, token) for token, _, now in beats if token != self.token)
        assert began > ended, f"token {token} started {ended - began} ns before the end of token {self.token}"
        say(f"pause between the two workers: {milliseconds((began - ended) / 1e9)}")


@pytest.mark.parametrize("mode", ["plain", HARDEST])
def test_command_ends_with_its_killed_runner(stage, line, mode):
    run = Handover(stage, line, mode, SHORT)
    run.runner.kill()
    assert run.exit_status() == -signal.SIGKILL, "exit status of a killed runner"
    run.check_no_overlap()


@pytest.mark.parametrize("mode", ["stubborn", HARDEST])
def test_stopped_command_ends_with_its_killed_runner(stage, line, mode):
    run = Handover(stage, line, mode, SHORT)
    os.kill(run.command, signal.SIGSTOP)
    run.runner.kill()
    run.exit_status()
    run.check_no_overlap()


# A stubborn worker gets SIGKILL only a twentieth of the TTL before the next grant, so that delay is the rule.
@pytest.mark.parametrize("mode", ["plain", pytest.param(HARDEST, marks=pytest.mark.alone)])
def test_command_of_a_stopped_runner_ends_before_the_lease_expires(stage, line, mode):
    run = Handover(stage, line, mode, 2 * SHORT)
    run.runner.send_signal(signal.SIGSTOP)
    run.wait_for_successor()
    assert identity(run.command) is None, "the command of a stopped runner outlived its lease"
    run.runner.send_signal(signal.SIGCONT)
    assert run.exit_status() == 79, "exit status of a runner that was stopped"
    run.check_no_overlap()


@pytest.mark.parametrize("mode", ["plain", "stubborn", "forks", HARDEST])
def test_lease_is_released_after_all_processes_of_a_killed_command_have_ended(stage, line, mode):
    run = Handover(stage, line, mode, LONG)
    os.kill(run.command, signal.SIGKILL)
    assert run.exit_status() == 128 + signal.SIGKILL, "exit status after the command was killed"
    run.check_no_overlap()


@pytest.mark.parametrize("mode", ["plain", "stubborn", "forks", HARDEST])
def test_command_ends_with_its_killed_guardian(stage, line, mode):
    run = Handover(stage, line, mode, LONG)
    os.kill(run.guardian, signal.SIGKILL)
    assert run.exit_status() == 128 + signal.SIGKILL, "exit status after the guardian was killed"
    run.check_no_overlap()


@pytest.mark.parametrize("mode", ["plain", "stubborn", "forks", HARDEST])
def test_sigterm_is_forwarded_and_the_lease_is_held_until_the_command_ends(stage, line, mode):
    run = Handover(stage, line, mode, LONG)
    run.runner.terminate()
    ending = signal.SIGKILL if "stubborn" in mode else signal.SIGTERM
    if ending == signal.SIGKILL:
        # A runner that released the lease too early would do so in this time.
        time.sleep(0.3)
        os.kill(run.command, ending)
    status = run.exit_status()
    assert status == (-ending if ending == signal.SIGTERM else 128 + ending), f"a runner exited with {status} after SIGTERM"
    run.check_no_overlap()


@pytest.mark.parametrize("guardian", ["running_guardian", "stopped_guardian"])
def test_command_ends_when_the_cluster_does_not_answer(stage, cluster, line, guardian):
    run = Handover(stage, line, HARDEST, SHORT)
    if guardian == "stopped_guardian":
        os.kill(run.guardian, signal.SIGSTOP)
    cluster.nodes[1].process.send_signal(signal.SIGSTOP)
    try:
        assert run.exit_status() == 79, "exit status of a runner without a cluster"
    finally:
        cluster.nodes[1].process.send_signal(signal.SIGCONT)
    run.check_no_overlap()


def test_waiting_runner_runs_its_command_after_an_upgrade_has_replaced_the_program(stage, line, tmp_path):
    # The stage may be on a file system that forbids executable files.
    program = shutil.copy(line.binary, tmp_path)
    claim = line.value(GRANT, "acquire", "jobs/replaced", "--ttl", "10m")["claim"]
    waiting = processes.start(
        [program, "run", "jobs/replaced", "--ttl", "60s", "--wait", "forever", "--", "sh", "-c", "exit 7"], env=line.environment
    )
    wait_for(lambda: line.value(None, "get", "jobs/replaced")["waiter_count"] == 1, 30, "a runner in the queue")
    os.unlink(program)
    line.value(RELEASE, "release", "jobs/replaced", "--claim", claim)
    assert waiting.wait(30) == 7, "exit status of a command whose runner's program was replaced"


@contextlib.contextmanager
def script_that_reads_after_run(cluster, command, status):
    """Yields a script and its terminal. After the block, `run` must exit and return the terminal to the script."""
    near, far = os.openpty()
    # The first terminal that a session leader opens becomes its controlling terminal.
    script = f"""exec <>"$0" >&0 2>&0; "$1" run jobs/terminal --ttl 60s --endpoints "$2" -- {command}; echo "status $?"
        read word; echo "read $word" """
    shell = processes.start(["sh", "-c", script, os.ttyname(far), cluster.binary, cluster.endpoints], start_new_session=True)
    yield shell, near
    shown = b""

    def shows(words):
        nonlocal shown
        if select.select([near], [], [], 0)[0]:
            shown += os.read(near, 4096)
        return words in shown

    wait_for(lambda: shows(b"status %d" % status), 30, "the end of the run")
    os.write(near, b"hello\n")
    wait_for(lambda: shows(b"read hello"), 30, "a line from the terminal")
    shell.wait(30)
    os.close(near)
    os.close(far)


def test_script_gets_its_terminal_back_after_the_guardian_was_killed(cluster):
    with script_that_reads_after_run(cluster, "sleep 1000", status=137) as (shell, terminal):

        def guardian_of_foreground():
            for runner in processes.children_of(shell.pid):
                for guardian in processes.children_of(runner):
                    if os.tcgetpgrp(terminal) in processes.children_of(guardian):
                        return guardian
            return None

        os.kill(wait_for(guardian_of_foreground, 30, "a command in the foreground of its terminal"), signal.SIGKILL)


def test_script_gets_its_terminal_back_after_a_command_that_cannot_start(cluster, tmp_path):
    program = tmp_path / "program"
    program.write_text("#!/missing/interpreter\n")
    program.chmod(0o755)
    with script_that_reads_after_run(cluster, program, status=127):
        pass
