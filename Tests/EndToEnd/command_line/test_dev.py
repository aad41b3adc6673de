"""`leasehold dev`: its output, its data and its nodes."""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import time

from harness import processes
from harness.command_line import GRANT, NODE, RELEASE, STATUS, CommandLine, Dev, check_keys
from harness.ports import free_base
from harness.timing import milliseconds, say, wait_for


def test_printed_commands_work(dev):
    def printed():
        commands = [text for text in dev.lines[4:] if text.startswith("  ")]
        return len(commands) >= 3 and commands

    wait_for(printed, 30, "three commands in the output of dev")
    dev.line.table("status")
    # dev prints its commands at once, so all have arrived by now.
    for text in printed():
        status, _, error = processes.run(["bash", "-c", text], 20, env=dev.line.environment)
        assert status == 0, f"exit status of {text.strip()!r}, which dev printed ({error.strip()})"


def test_status_describes_every_node(dev):
    for node in wait_for(lambda: answering_nodes(dev.line, 3), 30, "the status of all nodes"):
        check_keys(node, NODE, ["status"])


def answering_nodes(line, count):
    """The nodes in the status, if there are this many and each is a leader or a follower."""
    nodes = line.value(STATUS, "status")["nodes"]
    return len(nodes) == count and all(node["role"] in ("leader", "follower") for node in nodes) and nodes


def test_restart_continues_with_the_same_ports_and_data(stage, dev):
    line = dev.line
    token = line.value(GRANT, "acquire", "kept", "--ttl", "10m")["token"]
    cluster = line.value(STATUS, "status")["cluster"]
    say(f"dev was ready after {milliseconds(dev.ready_after)}, and exited {milliseconds(dev.stop())} after SIGINT")
    again = Dev(stage.binary, 3, dev.base, stage.directory)
    assert line.value(STATUS, "status")["cluster"] == cluster, "cluster ID after a restart"
    holders = line.value(None, "get", "kept")["holders"]
    assert [holder["token"] for holder in holders] == [token], "tokens of the held lease after a restart"
    again.stop()


def test_tokens_have_16_digits_and_are_in_the_audit_log(stage):
    base, log = free_base(), pathlib.Path(stage.directory, "audit.1")
    dev = Dev(stage.binary, 1, base, stage.directory, "1", "--port", str(base + 1), "--audit", f"{stage.directory}/audit")
    token = CommandLine(stage.binary, dev.endpoints).value(None, "acquire", "a")["token"]
    assert len(token) == 16
    wait_for(lambda: log.exists() and token in log.read_text(), 30, "the grant in the audit log")
    dev.stop()


def test_directory_in_which_other_users_can_place_links_is_refused(stage):
    directory = f"{stage.directory}/shared"
    os.mkdir(directory)
    os.chmod(directory, 0o777)
    line = CommandLine(stage.binary, "", HOME=stage.directory)
    line.failure(74, "io_error", "dev", "--data", directory)
    assert os.listdir(directory) == [], "files in the refused directory"


def test_killed_node_is_reported_with_the_command_that_restarts_it(dev):
    line, victim = dev.line, dev.leader
    seen = len(dev.lines)
    os.kill(dev.pids[victim], signal.SIGKILL)
    wait_for(lambda: dev.find(rf"^node {victim} pid {dev.pids[victim]} ", seen), 30, "a line about the killed node")
    command = wait_for(lambda: dev.find(rf"^  (\S.* serve --nodes .*/{victim} .*)$", seen), 30, "the command to restart it")[1]
    assert dev.process.poll() is None, "dev exited together with a node"
    status = line.value(STATUS, "status")["nodes"]
    assert [node["role"] for node in status if node["id"] == victim] == ["unreachable"], "role of the killed node"
    node = processes.start(["bash", "-c", f"exec {command}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def all_there():
        nodes = answering_nodes(line, 3)
        return nodes and len({(node["applied"], node["digest"]) for node in nodes}) == 1

    wait_for(all_there, 30, "the restarted node to catch up")
    node.terminate()
    assert node.wait(timeout=30) == 0, "exit status of the restarted node after SIGTERM"


def test_five_nodes_continue_after_two_are_killed(stage):
    base, home = free_base(), stage.directory
    dev = Dev(stage.binary, 5, base, home, "5", "--port", str(base + 1), "--data", f"{home}/five")
    line = CommandLine(stage.binary, dev.endpoints)
    assert len(line.value(STATUS, "status")["nodes"]) == 5, "number of nodes"
    first = line.value(GRANT, "acquire", "five", "--ttl", "10m")
    for number in (dev.leader, dev.leader % 5 + 1):
        os.kill(dev.pids[number], signal.SIGKILL)
    holders = line.value(None, "get", "five")["holders"]
    assert [holder["token"] for holder in holders] == [first["token"]], "tokens after two of five nodes were killed"
    line.value(RELEASE, "release", "five", "--claim", first["claim"])
    dev.stop()


def test_journal_inspect_finds_no_damage_after_a_clean_stop(stage, dev):
    line = dev.line
    for number in range(11):
        line.value(GRANT, "acquire", f"journal/{number}")
    wait_for(lambda: len({node["applied"] for node in answering_nodes(line, 3) or []}) == 1, 30, "the same log on all nodes")
    dev.stop()
    directory = f"{stage.directory}/.local/state/leasehold/dev/1"
    text = line.table("journal", "inspect", directory)
    assert "first damage" in text, f"journal inspect does not report the first damage: {text[-300:]!r}"
    value = line.value(None, "journal", "inspect", directory)
    assert value["first_damage"] is None, "first damage of a valid journal"
    assert value["entry_count"] > 10, f"the journal has only {value['entry_count']} entries"


def test_nodes_do_not_inherit_the_settings_of_a_real_node(stage, monkeypatch):
    monkeypatch.setenv("LEASEHOLD_SERVE_CONFIG", "/nowhere")
    monkeypatch.setenv("LEASEHOLD_SERVE_LISTEN_PEER", "127.0.0.1:1")
    base = free_base()
    Dev(stage.binary, 1, base, stage.directory, "1", "--port", str(base + 1)).stop()


def test_cluster_is_initialized_again_after_all_its_directories_were_deleted(stage, dev):
    cluster = dev.line.value(STATUS, "status")["cluster"]
    dev.stop()
    for number in (1, 2, 3):
        shutil.rmtree(f"{stage.directory}/.local/state/leasehold/dev/{number}")
    again = Dev(stage.binary, 3, dev.base, stage.directory)
    assert dev.line.value(STATUS, "status")["cluster"] != cluster
    again.stop()


def start_temporary(stage, *launcher, output=subprocess.PIPE, flags=(), **options):
    """Starts a temporary cluster with its files in the test's directory."""
    command = [*launcher, stage.binary, "dev", "--temporary", "--port", "0", "-o", "json", *flags]
    return processes.start(command, stdout=output, env=os.environ | {"TMPDIR": str(stage.directory)}, **options)


def temporary_files(stage):
    return list(pathlib.Path(stage.directory).glob("leasehold-*/**/*"))


def test_temporary_clusters_are_separate_and_leave_nothing(stage):
    clusters = [start_temporary(stage) for _ in range(3)]
    for process in clusters:
        ready = json.loads(process.stdout.readline())
        assert list(ready) == ["endpoints", "pids"]
        _, output, _ = CommandLine(stage.binary, ready["endpoints"]).run("acquire", "a", "-o", "json")
        assert int(json.loads(output)["token"]) > 10**15, "the first token"
        os.kill(ready["pids"][0], signal.SIGSTOP)
    assert 0 < sum(file.stat().st_size for file in temporary_files(stage)) / len(clusters) < 2e6, "bytes of a cluster"
    for process in clusters:
        process.terminate()
        assert (process.wait(30), process.stdout.read()) == (0, b""), "exit status and further output"
    assert not temporary_files(stage)


def test_temporary_cluster_ends_with_its_parent(stage):
    start = time.monotonic()
    parent = start_temporary(stage, "sh", "-c", '"$@"; exit', "sh")
    (node,) = json.loads(parent.stdout.readline())["pids"]
    say(f"ready after {milliseconds(time.monotonic() - start)}")
    parent.kill()
    assert parent.stdout.read() == b"", "output until the end of dev"
    assert not os.path.exists(f"/proc/{node}") and not temporary_files(stage)


def test_temporary_cluster_ends_if_nobody_reads_its_line(stage):
    reader, writer = os.pipe()
    os.close(reader)
    orphan = start_temporary(stage, output=writer)
    os.close(writer)
    assert orphan.wait(30) == 1 and not temporary_files(stage)


#: A node that listens at 127.0.0.1 does not answer here.
OTHER_ADDRESS = "127.0.0.2"


def first_port(process):
    return int(json.loads(process.stdout.readline())["endpoints"].split(",")[0].split(":")[1])


def is_open(host, port):
    with socket.socket() as probe:
        return probe.connect_ex((host, port)) == 0


def open_ports(first):
    """Whether the client, peer and HTTP ports accept connections at another address."""
    return [is_open(OTHER_ADDRESS, first + offset) for offset in (0, 100, 200)]


def test_nodes_end_when_dev_is_killed(stage):
    process = start_temporary(stage)
    port = first_port(process)
    assert is_open("127.0.0.1", port)
    process.kill()
    wait_for(lambda: not is_open("127.0.0.1", port), 30, "the end of the node")


def test_only_loopback_is_served_by_default(stage):
    assert open_ports(first_port(start_temporary(stage))) == [False, False, False]


def test_listen_serves_other_addresses_and_only_listed_host_names(stage):
    process = start_temporary(stage, flags=["3", "--listen", "0.0.0.0", "--http-host", "leasehold"], stderr=subprocess.PIPE)
    port = first_port(process)
    assert open_ports(port) == [True, False, True]
    CommandLine(stage.binary, f"{OTHER_ADDRESS}:{port}").value(GRANT, "acquire", "a")
    for host, status in ("leasehold:7601", 200), ("localhost:30080", 200), ("rebound.example:7601", 421):
        with contextlib.closing(http.client.HTTPConnection(OTHER_ADDRESS, port + 200, timeout=30)) as connection:
            connection.request("GET", "/leasehold/v1/leases", headers={"Host": host})
            assert connection.getresponse().status == status, host
    process.terminate()
    assert b"there is no TLS" in process.stderr.read()


def test_listen_refuses_an_address_that_excludes_loopback(stage):
    status, _, error = processes.run([stage.binary, "dev", "--temporary", "--listen", "leasehold"], 30)
    assert status == 64 and "belongs in --http-host" in error
