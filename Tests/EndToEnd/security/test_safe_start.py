"""A node or a gateway starts only with protection, and keeps its key from other users of the machine."""

import os
import shutil

import pytest

from harness import network, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import wait_for
from harness.tls import create, sign

#: No socket is opened at these addresses.
EXPOSED = ["0.0.0.0:0", "[::]:0", f"{network.ADDRESS}:0"]


@pytest.fixture
def certs(stage):
    return create(stage, "certs")


@pytest.fixture
def node(stage):
    """A node that has not been started."""
    return Cluster(stage, "unstarted", nodes=1).nodes[1]


def check_refusal(node, status, parts, **flags):
    node.start(**flags)
    assert node.exit_within(20) == status, f"exit status of a node with {flags}"
    assert all(part in node.said() for part in parts), f"the error for {flags} lacks one of {parts}: {node.said()}"


@pytest.mark.parametrize("address", EXPOSED)
@pytest.mark.parametrize("port", ["client", "peer", "http"])
def test_node_refuses_to_listen_beyond_loopback_without_tls(node, port, address):
    check_refusal(node, 78, ["(tls_required)", "--tls", "--insecure"], **{f"listen_{port}": address})


@pytest.mark.parametrize("address", EXPOSED)
def test_gateway_refuses_to_listen_beyond_loopback_without_tls(binary, node, address):
    gateway = CommandLine(binary, node.client_address, LEASEHOLD_TLS="")
    message = gateway.failure(78, "tls_required", "gateway", "--listen-http", address)["message"]
    assert "--tls" in message and "--insecure" in message, f"the gateway does not name both flags: {message}"


def test_node_refuses_the_certificate_of_another_node(node, certs):
    check_refusal(node, 78, ["leasehold:node/127.0.0.1"], tls=f"{certs}/node-127.0.0.2")


def test_node_refuses_the_key_of_another_certificate(node, certs):
    shutil.copy(f"{certs}/node-127.0.0.2/tls.key", f"{certs}/node-127.0.0.1")
    check_refusal(node, 78, ["node-127.0.0.1/tls.key"], tls=f"{certs}/node-127.0.0.1")


def test_node_waits_while_its_certificate_has_expired(node, certs):
    """The clock may be wrong, and systemd would not repeat the start."""
    valid = shutil.copytree(f"{certs}/node-127.0.0.1", f"{certs}/valid")
    sign(
        certs,
        f"{certs}/node-127.0.0.1",
        "leasehold:node/127.0.0.1,IP:127.0.0.1",
        "20200101000000Z",
        "20200201000000Z",
        "serverAuth,clientAuth",
    )
    node.start(tls=f"{certs}/node-127.0.0.1")
    node.await_log(" start_waiting ")
    assert processes.run(node.arguments(tls=f"{certs}/node-127.0.0.1", check=True), 20)[0] == 78
    assert "cert renew" in node.said() and " serving " not in node.said()
    shutil.copytree(valid, f"{certs}/node-127.0.0.1", dirs_exist_ok=True)
    node.await_log(" serving ")


def test_insecure_excludes_tls(node, certs):
    check_refusal(node, 64, ["--insecure"], tls=f"{certs}/node-127.0.0.1", insecure=True)


def test_plaintext_flag_needs_tls(node):
    check_refusal(node, 64, ["--tls"], plaintext="accept")


def test_node_with_tls_names_the_missing_library(node, certs):
    check_refusal(
        node,
        69,
        ["(tls_unavailable)", "libssl3"],
        tls=f"{certs}/node-127.0.0.1",
        before=["env", "LEASEHOLD_SERVE_OPENSSL=/nowhere"],
    )


def test_refused_start_leaves_the_data_directory_usable(node, certs):
    check_refusal(node, 78, [], listen_client=EXPOSED[0])
    check_refusal(node, 78, [], tls=f"{certs}/node-127.0.0.2")
    node.cluster.start()


@pytest.mark.parametrize("has_key", [False, True], ids=["plaintext", "tls"])
def test_only_a_node_without_a_key_can_write_a_core_file(node, certs, has_key):
    """Linux gives the files in /proc to root if a process cannot write a core file (proc(5))."""
    # For root, only another group shows the difference.
    before = ["setpriv", "--regid", "65534", "--clear-groups", "--pdeathsig", "keep"] if os.getegid() == 0 else []
    if processes.run([*before, "env", "true"], 10)[0] != 0:
        pytest.skip("needs the right to change the group")
    tls = f"{certs}/node-127.0.0.1" if has_key else None
    node.start(before=before, tls=tls)
    wait_for(lambda: " serving " in node.said(), 20, "the start of a node")
    is_dumpable = os.stat(f"/proc/{node.pid}/status").st_gid == (65534 if before else os.getegid())
    assert is_dumpable == (tls is None), f"whether a node with the certificate folder {tls} can write a core file"
    node.kill()


def test_loader_does_not_search_the_folder_of_the_program(stage):
    """Another user may be able to create files there."""
    command = [stage.binary, "cert", "create", f"{stage.directory}/loaded", "--nodes", "a", "--admin", "ana"]
    _, _, trace = processes.run(command, 20, env=os.environ | {"LD_DEBUG": "libs"})
    tried = {os.path.dirname(line.partition("trying file=")[2]) for line in trace.splitlines() if "trying file=" in line}
    assert "libssl.so" in trace and tried, "the loader has not reported its search"
    assert os.path.dirname(os.path.realpath(stage.binary)) not in tried, "the loader searches the folder of the program"
