"""TLS: who is let in, and how others are refused. OpenSSL and Python's `ssl` are foreign peers."""

import contextlib
import datetime
import os
import pathlib
import re
import shutil
import socket
import ssl

import pytest

from harness import processes, wire
from harness.access import refusal
from harness.client import Connection, ConnectionRefusedByNode, tls_context
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.secure_cluster import SecureCluster
from harness.timing import boot_time, wait_for
from harness.tls import create, openssl_client, sign, unfinished_handshakes
from harness.workload import SDKLoad


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = SecureCluster(module_stage)
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def identity(cluster):
    return cluster.client_identity("worker")


@pytest.fixture(scope="module")
def unacceptable(module_stage, cluster, identity):
    """The certificate folders with which no client gets in, by name."""
    other = create(module_stage, "other")
    folders = {"plaintext": "", "other-cluster": f"{other}/admin-ana", "parent-folder": cluster.certs}
    for name in ("expired", "early", "nameless", "stranger", "anonymous", "nowhere"):
        folders[name] = f"{module_stage.directory}/{name}"
    for name, uri, begin, end in (
        ("expired", "leasehold:client/late", "20200101000000Z", "20200201000000Z"),
        ("early", "leasehold:client/early", "20900101000000Z", "20900201000000Z"),
        ("nameless", "leasehold:nobody", "20200101000000Z", "20900101000000Z"),
    ):
        sign(cluster.certs, shutil.copytree(identity, folders[name]), uri, begin, end)
    shutil.copytree(f"{other}/admin-ana", folders["stranger"])
    os.makedirs(folders["anonymous"])
    for name in ("stranger", "anonymous"):
        shutil.copy(f"{cluster.certs}/ca.crt", folders[name])
    return folders


@pytest.fixture(scope="module")
def plain(module_stage):
    """A node without TLS, which cannot find OpenSSL."""
    return Cluster(module_stage, "plain", nodes=1).start(before=["env", "LEASEHOLD_SERVE_OPENSSL=/nowhere"])


def test_client_with_a_certificate_holds_a_lease(cluster, identity):
    line = cluster.line(identity)
    tenure = line.value(None, "acquire", "jobs/nightly", "--ttl", "1h")
    assert line.value(None, "get", "jobs/nightly")["holders"][0]["token"] == tenure["token"], "token of the lease"
    assert line.value(None, "release", "jobs/nightly", "--claim", tenure["claim"])["released"] is True, "release"


def test_swift_library_works_over_tls(cluster, identity):
    SDKLoad(cluster.line(identity), "cycle").start().finish()


REFUSALS = {
    "plaintext": (78, "tls_required", "--tls"),
    "other-cluster": (78, "untrusted_node", "not trusted"),
    "stranger": (77, "unauthenticated", "issuer"),
    "expired": (77, "unauthenticated", "expired"),
    "nameless": (77, "unauthenticated", "leasehold:"),
    "anonymous": (77, "unauthenticated", "no certificate"),
    "nowhere": (78, "certificate_invalid", "nowhere/ca.crt"),
    "parent-folder": (78, "certificate_invalid", "/certs/admin-ana"),
}


@pytest.mark.parametrize("name", REFUSALS)
def test_unacceptable_identity_gets_its_own_error_without_waiting(cluster, unacceptable, name):
    status, code, words = REFUSALS[name]
    for endpoints in (cluster.endpoints, cluster.addresses[0]):
        for command in (["get", "jobs/nightly"], ["status"]):
            began = boot_time()
            error = cluster.line(unacceptable[name], endpoints).failure(status, code, *command, "--timeout", "20s")
            assert words in error["message"], f"the message does not contain {words!r}: {error['message']}"
            assert boot_time() - began < 20, f"{command[0]} has waited although time does not help"


def utc_now():
    return datetime.datetime.now(datetime.timezone.utc)


def issuer(folder):
    subject = processes.run(["openssl", "x509", "-noout", "-subject", "-in", f"{folder}/ca.crt"], 10)[1]
    return re.search(r"CN ?= ?(.*)", subject)[1]


@pytest.mark.parametrize("name", ["anonymous", "stranger", "expired", "early"])
def test_client_and_log_get_the_same_reason_with_issuer_and_times(cluster, unacceptable, name):
    parts = {
        "anonymous": ["no certificate"],
        "stranger": ["issuer", issuer(unacceptable["other-cluster"]), "valid from"],
        "expired": ["expired", issuer(cluster.certs), "2020-02-01"],
        "early": ["not yet valid", issuer(cluster.certs), "2090-01-01"],
    }[name]
    node, context, reasons, days = cluster.nodes[1], tls_context(unacceptable[name]), {}, {utc_now().date()}

    def logged():
        # The node logs only one refusal a second.
        with contextlib.closing(Connection(node.client_address, tls=context, greet=False, timeout=10)) as connection:
            connection.send(wire.client_hello(7))
            kind, body = connection.receive(10)
            assert kind == wire.CONNECTION_ERROR, f"response to the identity {name}"
            reasons[connection.socket.getsockname()[1]] = wire.read_connection_error(body)["message"]
        log = node.said()
        return next((text for port, text in reasons.items() if f"refused 127.0.0.1:{port}: {text}" in log), None)

    reason = wait_for(logged, 30, f"the address and the reason for the identity {name} in the log", 0.1)
    assert all(part in reason for part in parts), f"the refusal does not contain all of {parts}: {reason}"
    has_clock = any(f"clock says {day}" in reason for day in days | {utc_now().date()})
    assert has_clock or name == "anonymous", f"the refusal does not name the time of the node: {reason}"


def test_unfinished_handshakes_end(cluster):
    unfinished_handshakes(cluster.addresses[0])


@pytest.mark.parametrize("has_tls", [True, False], ids=["tls", "plaintext"])
def test_ports_for_clients_and_nodes_answer_http_in_http(cluster, plain, has_tls):
    node = cluster.nodes[1] if has_tls else plain
    for address in (node.client_address, node.peer_address):
        host, port = address.split(":")
        with socket.create_connection((host, int(port)), 10) as connection:
            connection.sendall(b"GET / HTTP/1.1\r\n\r\n")
            assert connection.recv(100).startswith(b"HTTP/1.1 400 "), f"HTTP got no answer in HTTP at {address}"


@pytest.mark.parametrize(
    "flags, accepted",
    [(["-alpn", "leasehold-client"], True), (["-alpn", "leasehold-client", "-tls1_2"], False), (["-alpn", "http/1.1"], False)],
    ids=["expected", "tls-1.2", "http"],
)
def test_client_port_needs_tls_1_3_and_its_protocol_name(cluster, identity, flags, accepted):
    command = openssl_client(cluster.addresses[0], identity, "-CAfile", f"{cluster.certs}/ca.crt", "-verify_return_error", *flags)
    status, output, error = processes.run(command, 10)
    assert (status == 0) == accepted, f"whether openssl connects with {flags} ({error[-300:]})"
    assert not accepted or "TLSv1.3" in output and "Verify return code: 0" in output, f"openssl says {output[-500:]}"


@pytest.mark.parametrize("port, protocol", [("client_address", None), ("peer_address", "leasehold-client")])
def test_port_refuses_a_missing_or_foreign_protocol_name(cluster, identity, port, protocol):
    with pytest.raises((ConnectionRefusedByNode, ssl.SSLError)):
        Connection(getattr(cluster.nodes[1], port), tls=identity, protocol=protocol, timeout=10).close()


def test_port_for_nodes_refuses_the_certificate_of_a_client(cluster, identity):
    code = refusal(cluster.nodes[1].peer_address, tls=identity, protocol="leasehold-peer")
    assert code == "authentication", "code of the refusal on the port for nodes"


def test_client_with_tls_learns_that_a_node_has_none(binary, plain, identity):
    error = CommandLine(binary, plain.client_address, LEASEHOLD_TLS=identity).failure(78, "tls_not_enabled", "get", "a")
    assert "--tls" in error["message"], f"the message does not name the flag: {error['message']}"


def test_only_tls_needs_openssl(binary, plain, identity):
    without, with_tls = (
        CommandLine(binary, plain.client_address, LEASEHOLD_TLS=tls, LEASEHOLD_OPENSSL="/nowhere") for tls in ("", identity)
    )
    without.value(None, "acquire", "a", "--ttl", "1h")
    with_tls.failure(69, "tls_unavailable", "get", "a")


def test_credential_needs_openssl(plain):
    assert refusal(plain.client_address, credential=b"a") == "tls_unavailable", "refusal without OpenSSL"


def test_no_log_and_no_data_file_contains_a_private_key(cluster, identity, unacceptable):
    cluster.line(identity).value(None, "acquire", "jobs/logged", "--ttl", "1h")
    refusal(cluster.addresses[0], tls=unacceptable["expired"])
    cluster.agree()
    keys = [path.read_bytes().splitlines()[1] for path in pathlib.Path(cluster.certs).glob("*/tls.key")]
    for path in filter(pathlib.Path.is_file, pathlib.Path(cluster.directory).glob("**/*")):
        name, content = path.name, path.read_bytes()
        assert b"PRIVATE KEY" not in content and not any(key in content for key in keys), f"{name} contains a key"


def test_restore_without_tls_does_not_take_refusing_nodes_for_absent(stage):
    cluster = SecureCluster(stage, "working")
    cluster.start()
    backup = f"{stage.directory}/backup"
    cluster.admin.value(None, "backup", "save", backup)
    flags = ["--nodes", cluster.endpoints, "--node-name", cluster.nodes[1].client_address, "--data", f"{stage.directory}/new"]
    error = cluster.line("").failure(64, "usage", "backup", "restore", backup, "--drop", "rules", *flags)
    assert "does not say whether it has a leader" in error["message"]
