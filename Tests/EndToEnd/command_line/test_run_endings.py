"""How `leasehold run` ends: by a signal, inside a script, and with finished work during an outage."""

import os
import signal
import subprocess
import time

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import paused
from harness.timing import wait_for

#: The signals may be ignored, if the tests run in the background.
DEFAULT_SIGNALS = ["env", "--default-signal"]
STEP = "sh -c 'echo $$ > started; exec sleep 600'"


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "endings", nodes=1)
    cluster.start()
    return cluster


def await_start(folder):
    """Returns the process ID that the command has written."""
    started = folder / "started"
    return int(wait_for(lambda: started.exists() and started.read_text(), 30, "the start of the command"))


@pytest.mark.parametrize(
    ("script", "status"),
    [
        ("kill -INT $$", -signal.SIGINT),
        ("kill -TERM $$", -signal.SIGTERM),
        ("kill -HUP $$", -signal.SIGHUP),
        ("kill -USR1 $$", 128 + signal.SIGUSR1),
        ("exit 130", 130),
    ],
)
def test_run_dies_of_a_request_to_end_after_its_release(line, tmp_path, script, status):
    words = [*DEFAULT_SIGNALS, line.binary, "run", tmp_path.name, "--ttl", "10m", "--", "sh", "-c", script]
    assert processes.start(words, env=line.environment).wait(30) == status
    assert not line.value(None, "get", tmp_path.name)["holders"]


@pytest.mark.skipif(os.geteuid() != 0, reason="a PID namespace needs root")
def test_first_process_of_a_container_exits_with_a_status(line, tmp_path):
    container = ["unshare", "--pid", "--fork", "--mount-proc"]
    words = [*container, *DEFAULT_SIGNALS, line.binary, "run", tmp_path.name, "--", "sh", "-c", "kill -TERM $$"]
    assert processes.start(words, env=line.environment).wait(30) == 128 + signal.SIGTERM


class Script:
    """A line of bash at a terminal, followed by a next line."""

    def __init__(self, line, folder, first_line):
        self._next = folder / "next"
        self._near, self._far = os.openpty()
        # The first terminal that a session leader opens becomes its controlling terminal.
        at_terminal = [*DEFAULT_SIGNALS, "sh", "-c", 'exec "$@" <>"$0" >&0', os.ttyname(self._far)]
        text = f"{first_line.format(leasehold=line.binary, name=folder.name)}\necho > next"
        self._shell = processes.start(
            [*at_terminal, "bash", "-c", text], cwd=folder, env=line.environment, start_new_session=True
        )

    @property
    def is_running(self):
        return self._shell.poll() is None

    @property
    def has_terminal(self):
        return os.tcgetpgrp(self._near) == self._shell.pid

    def press_ctrl_c(self):
        os.write(self._near, b"\x03")

    def has_run_next_line(self):
        self._shell.wait(30)
        os.close(self._near)
        os.close(self._far)
        return self._next.exists()


@pytest.mark.parametrize(
    "first_line",
    [
        "{leasehold} run {name} --ttl 10m -- " + STEP,
        "{leasehold} run {name} --ttl 10m -- " + STEP + " > log",
        "{leasehold} run {name} --ttl 10m --once-for a -- " + STEP,
        "{leasehold} run {name} --ttl 10m -- {leasehold} run {name}/inner -- " + STEP,
    ],
    ids=["foreground", "redirected", "job", "nested"],
)
def test_ctrl_c_during_the_command_stops_the_script(line, tmp_path, first_line):
    script = Script(line, tmp_path, first_line)
    await_start(tmp_path)
    script.press_ctrl_c()
    assert not script.has_run_next_line()
    assert not line.value(None, "get", tmp_path.name)["holders"]


@pytest.mark.parametrize("command", ["run {name} --wait forever -- true", "acquire {name} --ttl 15s --wait forever"])
def test_ctrl_c_during_the_wait_stops_the_script(line, tmp_path, command):
    line.value(None, "acquire", tmp_path.name, "--ttl", "10m")
    script = Script(line, tmp_path, "{leasehold} " + command)
    wait_for(lambda: line.value(None, "get", tmp_path.name)["waiter_count"], 30, "the waiter")
    script.press_ctrl_c()
    assert not script.has_run_next_line()
    assert not line.value(None, "get", tmp_path.name)["waiter_count"]


def test_ctrl_c_during_the_wait_for_remaining_processes_stops_the_script(line, tmp_path):
    script = Script(
        line, tmp_path, "{leasehold} run {name} --ttl 10m --grace 4m -- sh -c 'echo $$ > started; tail -f /dev/null &'"
    )
    await_start(tmp_path)
    wait_for(lambda: script.has_terminal, 30, "the end of the command")
    script.press_ctrl_c()
    assert not script.has_run_next_line()


@pytest.mark.nightly
def test_ctrl_c_during_the_release_stops_the_script(cluster, line, tmp_path):
    command = "sh -c 'echo $$ > started; until [ -e finish ]; do sleep 0.05; done'"
    # With its output in a file, the command never gets the terminal, so the key always reaches the script.
    script = Script(line, tmp_path, "{leasehold} run {name} --ttl 10m -- " + command + " > log")
    process = await_start(tmp_path)
    with paused(*cluster.running):
        (tmp_path / "finish").touch()
        wait_for(lambda: not os.path.exists(f"/proc/{process}"), 30, "the end of the command")
        # Nothing shows when the release begins. Until then, run takes the key for one that the command has ignored.
        while script.is_running:
            script.press_ctrl_c()
            time.sleep(0.1)
    assert not script.has_run_next_line()


def test_int_for_run_alone_does_not_reach_the_script(line, tmp_path):
    script = Script(line, tmp_path, "sh -c 'echo $$ > runner; exec \"$@\"' sh {leasehold} run {name} -- " + STEP)
    await_start(tmp_path)
    os.kill(int((tmp_path / "runner").read_text()), signal.SIGINT)
    assert script.has_run_next_line()


#: The flags of each kind of work that `run` records at its end.
FINAL_WRITES = {"job": ["--once-for", "a"], "record": ["--record"], "partition": ["--record", "--partitions", "1"]}


def await_warning(runner, words):
    assert any(words in warning for warning in runner.stderr), f"run has ended without saying '{words}'"


def finish_during_outage(stage, folder, kind):
    """Returns the node, which is down, the command line, and a runner whose command has succeeded."""
    cluster = Cluster(stage, "outage", nodes=1)
    node = cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    script = 'echo $$ > started; until [ -e finish ]; do sleep 0.05; done; rm finish; echo 1 > "${LEASE_RECORD:-/dev/null}"'
    words = [*DEFAULT_SIGNALS, line.binary, "run", "work", "--ttl", "10m", "--timeout", "2s", *FINAL_WRITES[kind]]
    runner = processes.start(
        [*words, "--", "sh", "-c", script], cwd=folder, env=line.environment, stderr=subprocess.PIPE, text=True
    )
    await_start(folder)
    node.kill()
    (folder / "finish").touch()
    # This comes after 5 s, so the timeout of a request has passed.
    await_warning(runner, "still trying")
    return node, line, runner


@pytest.mark.parametrize(
    "kind", [kind if kind == "record" else pytest.param(kind, marks=pytest.mark.nightly) for kind in FINAL_WRITES]
)
def test_finished_work_is_recorded_after_an_outage(stage, tmp_path, kind):
    node, line, runner = finish_during_outage(stage, tmp_path, kind)
    node.start()
    if kind == "partition":
        wait_for(lambda: line.run("record", "get", "work/0")[0] == 0, 30, "the record")
        runner.terminate()
    assert runner.wait(30) == 0
    if kind == "job":
        assert line.value(None, "get", "work")["last_success"]
    if kind == "record":
        assert line.run("record", "get", "work")[0] == 0


@pytest.mark.nightly
@pytest.mark.alone
@pytest.mark.parametrize("kind", FINAL_WRITES)
def test_signal_ends_the_wait_for_the_cluster(stage, tmp_path, kind):
    _, _, runner = finish_during_outage(stage, tmp_path, kind)
    began = time.monotonic()
    runner.terminate()
    await_warning(runner, "has succeeded, but")
    if kind != "partition":
        assert runner.wait(30) == -signal.SIGTERM
    assert time.monotonic() - began < 2
    # A worker also waits for the release of its registration.
    assert runner.wait(30) != 0
