"""`leasehold run`: which processes get a signal, and what happens if the runner dies after its command."""

import contextlib
import os
import signal
import subprocess
import sys

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.timing import wait_for

#: A server and its worker write down their signals. The server exits when the file `exit` appears.
SERVER = """
import os, pathlib, signal, time
role = "server" if os.fork() else "worker"
for name in ("TERM", "HUP", "USR1", "USR2", "INT", "QUIT"):
    signal.signal(getattr(signal, "SIG" + name), lambda *_, name=name: pathlib.Path(f"{role}-{name}").touch())
pathlib.Path(f"{role}-ready").write_text(str(os.getpid()))
while not os.path.exists("exit" if role == "server" else "worker-TERM"):
    time.sleep(0.01)
"""


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "signals", nodes=1)
    cluster.start()
    return cluster


def start_server(stage, cluster, folder, *flags):
    # The signals may be ignored, if the tests run in the background.
    words = ["env", "--default-signal", stage.binary, "run", folder.name, "--ttl", "10m", *flags]
    words += ["--", sys.executable, "-c", SERVER]
    environment = dict(os.environ, LEASEHOLD_ENDPOINTS=cluster.endpoints)
    runner = processes.start(words, cwd=folder, env=environment)
    wait_for(lambda: all((folder / f"{role}-ready").exists() for role in ("server", "worker")), 30, "the start")
    return runner


def test_only_signals_of_a_terminal_reach_the_workers_of_a_command(stage, cluster, tmp_path):
    runner = start_server(stage, cluster, tmp_path)
    for name in ("TERM", "HUP", "USR1", "USR2", "INT", "QUIT"):
        runner.send_signal(getattr(signal, "SIG" + name))
        wait_for((tmp_path / f"server-{name}").exists, 30, f"{name} at the server")
    wait_for((tmp_path / "worker-QUIT").exists, 30, "QUIT at the worker")
    assert {path.name for path in tmp_path.glob("worker-*")} == {"worker-ready", "worker-INT", "worker-QUIT"}
    (tmp_path / "exit").touch()
    assert runner.wait(timeout=30) == 0
    assert (tmp_path / "worker-TERM").exists(), "the rest of the group is stopped after the command"


@pytest.mark.parametrize("partitions", [False, True])
def test_guardian_releases_if_the_runner_dies_after_its_command(stage, cluster, line, tmp_path, partitions):
    runner = start_server(stage, cluster, tmp_path, "--grace", "1s", *(["--partitions", "1"] if partitions else []))
    name = tmp_path.name + ("/0" if partitions else "")
    worker = wait_for((tmp_path / "worker-ready").read_text, 30, "the worker's ID")
    runner.send_signal(signal.SIGSTOP)
    (tmp_path / "exit").touch()
    if not partitions:
        # The guardian waits for the worker.
        os.kill(int(worker), signal.SIGTERM)
    wait_for(lambda: not os.path.exists(f"/proc/{worker}"), 30, "the end of all processes")
    assert line.value(None, "get", name)["holders"]
    runner.kill()
    wait_for(lambda: not line.value(None, "get", name)["holders"], 30, "the release by the guardian")


@pytest.mark.parametrize("flags", [[], ["--on-lost", "kill"]])
def test_process_that_outlasts_its_script_may_finish(line, tmp_path, flags):
    script = f"echo complete > >(sleep 0.3; cat > {tmp_path}/file)"
    assert line.run("run", tmp_path.name, "--ttl", "10m", *flags, "--", "bash", "-c", script) == (0, "", "")
    assert (tmp_path / "file").read_text() == "complete\n"


def test_warning_names_what_has_ended_the_wait_for_remaining_processes(line, tmp_path):
    words = ["run", tmp_path.name, "--ttl", "10m", "--grace", "4m", "--max-hold", "2s", "--", "sh", "-c", "tail -f /dev/null &"]
    assert "--max-hold" in line.run(*words)[2]


@pytest.mark.parametrize(("limit", "script", "status"), [("--grace", "setsid sleep 600 &", 0), ("--max-hold", "sleep 600", 124)])
def test_message_about_stopped_processes_does_not_wait_for_a_full_pipe(line, tmp_path, limit, script, status):
    reader, writer = os.pipe()
    with open(reader, "rb"), open(writer, "wb"):
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, bytes(4096))
        os.set_blocking(writer, True)
        words = [line.binary, "run", tmp_path.name, limit, "1s", "--", "sh", "-c", script]
        assert processes.start(words, env=line.environment, stderr=writer).wait(timeout=30) == status


def test_stop_ends_the_wait_for_remaining_processes(stage, cluster, tmp_path):
    runner = start_server(stage, cluster, tmp_path, "--grace", "4m")
    server = wait_for((tmp_path / "server-ready").read_text, 30, "the server's ID")
    (tmp_path / "exit").touch()
    wait_for(lambda: not os.path.exists(f"/proc/{server}"), 30, "the end of the server")
    runner.terminate()
    assert runner.wait(timeout=30) == -signal.SIGTERM
    assert (tmp_path / "worker-TERM").exists()


def start_standby(line, name, *before):
    """Returns a runner that waits in a session of its own, and the claim for which it waits."""
    claim = line.value(None, "acquire", name, "--ttl", "10m")["claim"]
    words = [*before, "env", "--default-signal", line.binary, "run", name, "--wait", "forever", "--", "true"]
    standby = processes.start(words, env=line.environment, start_new_session=True, stderr=subprocess.PIPE, text=True)
    wait_for(lambda: line.value(None, "get", name)["waiter_count"], 30, "the standby")
    return standby, claim


def test_reload_does_not_end_a_standby(line, tmp_path):
    standby, claim = start_standby(line, tmp_path.name)
    for number in signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2:
        standby.send_signal(number)
    line.value(None, "release", tmp_path.name, "--claim", claim)
    error = standby.communicate(timeout=30)[1]
    assert standby.returncode == 0, error


def test_closed_terminal_ends_a_standby(line, tmp_path):
    near, far = os.openpty()
    # The first terminal that a session leader opens becomes its controlling terminal.
    standby, _ = start_standby(line, tmp_path.name, "sh", "-c", 'exec "$@" <>"$0"', os.ttyname(far))
    os.close(near)
    os.close(far)
    assert "was not started" in standby.communicate(timeout=30)[1]
    assert standby.returncode == -signal.SIGHUP
