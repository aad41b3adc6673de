"""Flags of `serve` and `gateway` from the environment and from a configuration file."""

import os
import pathlib

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, reachable
from harness.ports import free_base
from harness.timing import wait_for


def write_file(stage, **settings):
    path = pathlib.Path(stage.directory, "leasehold.conf")
    path.write_text("".join(f"{name.replace('_', '-')} = {value}\n" for name, value in settings.items()))
    return str(path)


def test_nodes_share_a_file_and_get_the_rest_from_variables_and_flags(stage):
    cluster = Cluster(stage, "configured")
    path = write_file(stage, nodes=cluster.endpoints, node_name="x", election_timeout="700ms")
    for node in cluster.nodes.values():
        variables = {
            "LEASEHOLD_SERVE_CONFIG": path,
            "LEASEHOLD_SERVE_NODE_NAME": node.client_address,
            "LEASEHOLD_SERVE_ELECTION_TIMEOUT": "800ms",
        }
        flags = ["--data", node.data, "--election-timeout", "900ms"]
        with open(node.log, "wb") as log:
            node.process = processes.start([stage.binary, "serve", *flags], env=os.environ | variables, stderr=log)
    cluster.init()
    cluster.ready()
    line = CommandLine(stage.binary, cluster.endpoints)
    shown = [(node["id"], node["election_timeout_ms"]) for node in line.value(None, "status")["nodes"]]
    assert shown == [(number, 900) for number in (1, 2, 3)]


def test_gateway_reads_its_file(stage):
    cluster = Cluster(stage, "behind", nodes=1)
    cluster.start()
    address = f"127.0.0.1:{free_base() + 1}"
    path = write_file(stage, endpoints=cluster.endpoints, listen_http=address)
    processes.start([stage.binary, "gateway", "--config", path])
    wait_for(lambda: reachable(address), 30, "the gateway")
    assert Caller(address).get(API + "lease/a")["holders"] == []


def test_tls_in_the_file_is_never_ignored(stage):
    path = write_file(stage, tls=f"{stage.directory}/missing")
    error = CommandLine(stage.binary, "").failure(78, "certificate_invalid", "serve", "--config", path)
    assert "missing/ca.crt" in error["message"]


def test_invalid_value_is_reported_with_its_line(stage):
    path = write_file(stage, nodes="127.0.0.1", max_clients="one")
    error = CommandLine(stage.binary, "").failure(64, "usage", "serve", "--config", path)
    assert error["message"].endswith(f"not 'one'; --max-clients is set in {path}, line 2")


@pytest.mark.parametrize("path", ["/nowhere/leasehold.conf", "/", "/dev/zero"])
def test_unusable_file_is_refused(binary, path):
    assert f"configuration file {path}" in CommandLine(binary, "").failure(64, "usage", "serve", "--config", path)["message"]


def test_variable_with_invalid_bytes_is_refused(binary):
    error = CommandLine(binary, "", LEASEHOLD_SERVE_DATA=os.fsdecode(b"/srv/\xff")).failure(64, "usage", "serve")
    assert error["message"].startswith("LEASEHOLD_SERVE_DATA: ") and "not valid UTF-8" in error["message"]


def test_other_commands_ignore_the_variables_of_servers(binary):
    assert CommandLine(binary, "", LEASEHOLD_SERVE_CONFIG="/nowhere", LEASEHOLD_SERVE_INSECURE="maybe").run("version")[0] == 0
