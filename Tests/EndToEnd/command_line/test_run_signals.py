"""`leasehold run`: which processes get a signal, and what happens if the runner dies after its command."""

import os
import signal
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
    runner = start_server(stage, cluster, tmp_path, *(["--partitions", "1"] if partitions else []))
    name = tmp_path.name + ("/0" if partitions else "")
    worker = wait_for((tmp_path / "worker-ready").read_text, 30, "the worker's ID")
    runner.send_signal(signal.SIGSTOP)
    (tmp_path / "exit").touch()
    wait_for(lambda: not os.path.exists(f"/proc/{worker}"), 30, "the end of all processes")
    assert line.value(None, "get", name)["holders"]
    runner.kill()
    wait_for(lambda: not line.value(None, "get", name)["holders"], 30, "the release by the guardian")
