"""A node waits for what its machine gets late in a boot. `serve --check` finds what would fail a start."""

import os
import pathlib
import shutil

import pytest

from harness import network, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.secure_cluster import SecureCluster
from harness.shifted_clocks import with_faketime


def test_check_finds_mistakes_and_changes_nothing(stage):
    cluster = SecureCluster(stage, nodes=1)
    node, line = cluster.nodes[1], CommandLine(stage.binary, "")
    check = ["serve", "--check", "--config", node.config]
    assert line.run(*check)[0] == 0 and not os.path.exists(node.data)
    # The variable must not turn a start into a check.
    cluster.start(before=["env", "LEASEHOLD_SERVE_CHECK=true"])
    assert line.run(*check)[0] == 0, "beside the running node"
    line.failure(64, "usage", *check, "--backup-keep", "3")
    line.failure(74, "io_error", *check, "--audit", f"{stage.directory}/missing/audit")
    assert line.run(*check, "--audit", f"{node.data}/audit")[0] == 0 and not os.path.exists(f"{node.data}/audit")
    line.failure(78, "certificate_invalid", *check, "--tls", f"{cluster.certs}/node-127.0.0.2")
    assert "matches this machine" in line.failure(64, "usage", "serve", "--check", "--nodes", "elsewhere.invalid")["message"]


def waiting_node(stage, name, reason, **flags):
    """Starts a node with a list of names, and returns it once it waits."""
    node = Cluster(stage, "early", nodes=1, insecure=True).nodes[1]
    pathlib.Path(node.config).write_text(f"nodes = {name}\n")
    node.start(node_name=None, **flags)
    node.await_log(f" start_waiting {reason}")
    return node


def test_waiting_node_exits_at_sigterm(stage):
    waiting_node(stage, "elsewhere.invalid", "no name").cluster.stop()


def test_node_waits_for_its_host_name(namespace, stage):
    node = waiting_node(stage, "late.invalid", "no name", before=["unshare", "--uts"])
    network.configure("nsenter", f"--uts=/proc/{node.pid}/ns/uts", "hostname", "late")
    node.await_log(" serving ")


def test_node_waits_for_its_address_although_it_could_bind_any(namespace, stage):
    # This setting belongs to the network namespace.
    pathlib.Path("/proc/sys/net/ipv4/ip_nonlocal_bind").write_text("1")
    node = waiting_node(stage, "192.0.2.7,192.0.2.8", "no name")
    network.configure("ip", "address", "add", "192.0.2.7/32", "dev", "lo")
    node.await_log(" serving ")


def test_node_waits_for_the_name_and_the_address_that_it_listens_at(namespace, stage):
    hosts = pathlib.Path(shutil.copy("/etc/hosts", stage.directory))
    before = ["unshare", "--mount", "sh", "-c", f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh"]
    flags = {"listen_client": "late.invalid:7401", "listen_peer": "192.0.2.7:7501"}
    node = waiting_node(stage, "127.0.0.1", "cannot listen at late.invalid", before=before, **flags)
    hosts.write_text("127.0.0.1 late.invalid\n")
    node.await_log(" start_waiting cannot listen at 192.0.2.7")
    network.configure("ip", "address", "add", "192.0.2.7/32", "dev", "lo")
    node.await_log(" serving ")


@pytest.mark.parametrize(("error", "advice"), [("-2d", "set the clock"), ("+30y", "if that is right")])
def test_node_waits_until_its_certificate_is_valid(stage, error, advice):
    node, offset = SecureCluster(stage, nodes=1).nodes[1], pathlib.Path(stage.directory, "offset")
    offset.write_text(error)
    node.start(before=with_faketime(f"FAKETIME_TIMESTAMP_FILE={offset}", "FAKETIME_NO_CACHE=1", "DONT_FAKE_MONOTONIC=1"))
    node.await_log(advice)
    offset.write_text("+0d")
    node.await_log(" serving ")


def test_arguments_survive_a_preloaded_library_that_changes_the_environment(binary):
    assert processes.run([*with_faketime("FAKETIME=+0"), binary, "version", "-o", "json"], 30)[1].startswith('{"version"')
