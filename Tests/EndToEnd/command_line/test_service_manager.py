"""What `serve` and `gateway` tell systemd and its journal. The nightly tests in `deployment` use the real systemd."""

import os
import pathlib
import re
import signal
import socket

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.gateway import Caller
from harness.timing import wait_for


@pytest.fixture
def node(stage):
    """The first of three nodes. The others never start, so it finds no leader."""
    return Cluster(stage, "service", http=True).nodes[1]


@pytest.fixture(params=["path", "abstract"])
def manager(stage, request):
    """A socket for notifications, and the prefix of a command that uses it."""
    path = f"{stage.directory}/notify"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as listener:
        listener.bind(path if request.param == "path" else f"\0{path}")
        listener.settimeout(60)
        yield listener, ["env", f"NOTIFY_SOCKET={path if request.param == 'path' else '@' + path}"]


def log_until(words, stage, command, stream_matches):
    """Returns a command's log once it has these words. JOURNAL_STREAM names its standard error, or another file."""
    path = pathlib.Path(stage.directory, "journal")
    with path.open("w") as log:
        status = path.stat()
        variables = os.environ | {"JOURNAL_STREAM": f"{status.st_dev}:{status.st_ino + (not stream_matches)}"}
        processes.start(command, stderr=log, env=variables)
    wait_for(lambda: words in path.read_text(), 60, f"{words} in the log")
    return path.read_text()


def test_node_reports_its_start_without_a_leader_and_its_stop(node, manager):
    listener, prefix = manager
    node.start(before=prefix)
    assert listener.recv(100) == b"READY=1"
    assert " serving " in node.said(), "the node reported its start before it had opened its ports"
    node.process.send_signal(signal.SIGTERM)
    assert listener.recv(100) == b"STOPPING=1"
    assert node.exit_within(60) == 0


def test_gateway_reports_its_start_and_stop_and_survives_a_reload(stage, node, manager):
    listener, prefix = manager
    flags = ["--endpoints", node.client_address, "--listen-http", node.http_address]
    gateway = processes.start([*prefix, stage.binary, "gateway", *flags])
    assert listener.recv(100) == b"READY=1"
    gateway.send_signal(signal.SIGHUP)
    assert Caller(node.http_address).ask("GET", "/livez")[0] == 200
    gateway.send_signal(signal.SIGTERM)
    assert listener.recv(100) == b"STOPPING=1"
    assert gateway.wait(60) == 0


def test_node_that_cannot_open_its_directory_reports_no_start(node, manager):
    listener, prefix = manager
    assert processes.run([*prefix, *node.arguments(data="/dev/null/data")], 60)[0] == 74
    listener.setblocking(False)
    with pytest.raises(BlockingIOError):
        listener.recv(100)


def test_reload_does_not_stop_a_service_with_a_terminal(stage, node):
    """The socket does not exist, which must not stop the node either."""
    controller, terminal = os.openpty()
    # The leader of a session gets the first terminal that it opens.
    with_terminal = ["sh", "-c", f'exec "$@" <{os.ttyname(terminal)}', "sh"]
    node.start(before=[*with_terminal, "env", f"NOTIFY_SOCKET={stage.directory}/missing"])
    wait_for(lambda: "warning notify_failed" in node.said(), 60, "the warning")
    assert os.tcgetpgrp(controller) == node.pid, "the node has no terminal"
    node.process.send_signal(signal.SIGHUP)
    # Signals arrive in the order of their numbers, and only this one is logged.
    node.process.send_signal(signal.SIGUSR1)
    node.await_log("signal_ignored")
    assert " stopping " not in node.said() and node.is_running
    node.kill()
    os.close(controller)
    os.close(terminal)


@pytest.mark.parametrize("stream_matches", [True, False], ids=["journal", "redirected"])
def test_failure_has_a_priority_only_in_the_journal(stage, stream_matches):
    line = log_until("(usage)", stage, [stage.binary, "serve"], stream_matches)
    assert line.startswith("<3>leasehold: " if stream_matches else "leasehold: ")


@pytest.mark.parametrize("stream_matches", [True, False], ids=["journal", "redirected"])
def test_log_lines_have_priorities_only_in_the_journal(stage, node, stream_matches):
    # The missing socket causes a warning.
    command = ["env", f"NOTIFY_SOCKET={stage.directory}/missing", *node.arguments()]
    log = log_until("notify_failed", stage, command, stream_matches)
    prefixes = {level: prefix for prefix, level in re.findall(r"^(<\d>)?\S+Z (info|warning) ", log, re.MULTILINE)}
    assert prefixes == ({"info": "<6>", "warning": "<4>"} if stream_matches else {"info": "", "warning": ""})
