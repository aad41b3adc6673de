"""Certificates for the name of a node, and for any node."""

import base64
import json
import os
import pathlib
import shutil

import pytest

from harness import processes, wire
from harness.certificates import AUTHORITY, issue, refusal_of_proxy, signer
from harness.command_line import CommandLine
from harness.connections import greet
from harness.gateway import Caller, metrics_of
from harness.secure_cluster import NamedCluster
from harness.timing import wait_for
from harness.tls import add, create, log_lines


def folder_of(node):
    return f"{node.cluster.certs}/node-{node.host}"


def with_names(stage):
    cluster = NamedCluster(stage)
    create(stage, "certs", "--nodes", cluster.endpoints)
    return cluster


def start(cluster, folder):
    for node in cluster.nodes.values():
        node.start(tls=folder(node))
    cluster.init()
    return cluster.ready()


def check_service(cluster, folder):
    """Every node serves probes, metrics, its own identity, and an HTTP client with a certificate."""
    trust = pathlib.Path(cluster.directory, "trust")
    trust.mkdir()
    shutil.copy(f"{cluster.identity}/ca.crt", trust)
    for node in cluster.running:
        own = CommandLine(cluster.binary, node.client_address, LEASEHOLD_TLS=folder(node))
        wait_for(
            lambda own=own, node=node: own.run("node", "health", node.client_address)[0] == 0,
            30,
            f"health of node {node.id} with its own identity",
        )
        own.table("status")
        own.failure(77, "denied", "acquire", "jobs/own")
        # The kubelet shows no certificate, and names the address of the pod.
        kubelet = Caller(node.http_address, tls=str(trust))
        for path in ("/livez", "/readyz"):
            wait_for(lambda k=kubelet, path=path: k.ask("GET", path, Host="10.244.1.7:7601")[0] == 200, 30, path)
        kubelet.get("/metrics", 401)
        assert metrics_of(Caller(node.http_address, tls=folder(node))), "metrics for the identity of the node"
        Caller(node.http_address, tls=cluster.identity).post("acquire", name=f"jobs/{node.id}", ttl="10m")
        assert not log_lines(node, "key_readable") + log_lines(node, "certificate_lacks_host"), "warnings"


def refusal_of_peer(node, identity, sender, address):
    """The error with which a node refuses a handshake; None if it accepts it."""
    connection, (kind, body) = greet(node, identity, sender, address=address)
    connection.close()
    if kind == wire.PEER_HELLO_ANSWER:
        return None
    error = wire.read_connection_error(body)
    assert error["code"] == "authentication", f"code of {error}"
    return error["message"]


def test_name_proves_only_the_member_at_that_host(stage):
    cluster = with_names(stage)
    start(cluster, folder_of)
    check_service(cluster, folder_of)
    first, second, third = cluster.nodes.values()
    victim = third.status(10)
    assert "advertises another host" in refusal_of_peer(first, folder_of(second), victim, third.peer_address)
    assert f"node 3 is at {third.peer_address}" in refusal_of_peer(first, folder_of(second), victim, second.peer_address)
    stranger, future = add(stage, cluster.certs, "node", "d.example"), victim | {"id": 9}
    assert "is not in the cluster" in refusal_of_peer(first, stranger, future, "d.example:7501")
    assert refusal_of_proxy(first, stranger) == "not_ready", "refusal of an unknown name that acts for others"
    cluster.admin.failure(77, "denied", "rule", "block", f"node/{third.host}")

    cluster.admin.value(None, "settings", "set", "automation", "off")
    cluster.admin.value(None, "node", "remove", "3", "--force")
    cluster.forget(third)
    cluster.agree()
    assert refusal_of_proxy(first, folder_of(third)) == "not_ready", "refusal of a removed name that acts for others"
    # The name is still declared, so it could return with a new ID.
    assert refusal_of_peer(first, folder_of(third), future, third.peer_address) is None
    cluster.admin.value(None, "rule", "block", f"node/{third.host}")
    cluster.agree()
    assert "is blocked" in refusal_of_peer(first, folder_of(third), future, third.peer_address)


def test_node_neither_starts_nor_is_dialed_with_the_name_of_another(stage):
    cluster = with_names(stage)
    first, second, third = cluster.nodes.values()
    second.start(tls=folder_of(third))
    assert second.exit_within(20) == 78 and f"leasehold:node/{second.host}" in second.said(), second.said()
    # It listens at the address of node 2, and has the name of its certificate.
    second.start(tls=folder_of(third), node_name=third.client_address, listen_peer=second.peer_address)
    first.start(tls=folder_of(first))
    wait_for(lambda: f"it belongs to node/{third.host}" in first.said(), 30, "the wrong certificate in the log")


def mount(secret, folder):
    """Writes the files of a Secret as the kubelet does for a pod with an fsGroup."""
    os.mkdir(folder)
    for name, value in secret["data"].items():
        pathlib.Path(folder, name).write_bytes(base64.b64decode(value))
        os.chmod(f"{folder}/{name}", 0o440)
    return folder


def test_all_nodes_share_the_secret_for_any_node(stage):
    cluster = NamedCluster(stage)
    create(stage, "certs", "--nodes", "any", "--host", ",".join(node.host for node in cluster.nodes.values()))
    secret = cluster.admin.value(None, "cert", "kubernetes-secret", f"{cluster.certs}/node-any", "leasehold-tls")
    folder = mount(secret, f"{stage.directory}/mounted")
    start(cluster, lambda _: folder)
    check_service(cluster, lambda _: folder)
    assert "replace the CA" in cluster.admin.failure(77, "denied", "rule", "block", "node")["message"]
    node = cluster.nodes[1]
    node.kill()
    os.chmod(f"{folder}/tls.key", 0o444)
    node.start(tls=folder)
    wait_for(lambda: log_lines(node, "key_readable"), 30, "the warning about a key that everyone can read")
    cluster.ready()


def test_secret_contains_one_identity(stage):
    certs, line = create(stage, "certs", "--nodes", "any", "--host", "*.peers.example"), CommandLine(stage.binary, "")
    keys = set()
    for name in ("node-any", "admin-ana") * 2:
        words = ("cert", "kubernetes-secret", f"{certs}/{name}", "tls", "123")
        secret = line.value(["apiVersion", "kind", "type", "metadata", "data"], *words)
        assert secret["metadata"] == {"name": "tls", "namespace": "123"}
        files = {path.name: path.read_bytes() for path in pathlib.Path(certs, name).iterdir()}
        assert {name: base64.b64decode(value) for name, value in secret["data"].items()} == files
        assert f"  tls.key: {json.dumps(secret['data']['tls.key'])}\n" in line.table(*words), "the key in YAML"
        keys.add(files["tls.key"])
        assert [row["identity"] for row in line.value(None, "cert", "renew", certs)] == ["admin/ana", "node"]
    assert len(keys) == 4, "number of different keys"
    assert b"*.peers.example" in base64.b64decode("".join(pathlib.Path(certs, "node-any/tls.crt").read_text().split("\n")[1:-2]))
    line.failure(78, "certificate_invalid", "cert", "kubernetes-secret", certs, "tls")
    line.failure(64, "usage", "cert", "kubernetes-secret", f"{certs}/node-any", 'a"b')


def test_each_name_gets_a_folder_and_its_own_expiration(stage):
    line, long = CommandLine(stage.binary, ""), ".".join(["x" * 63] * 3) + ".svc.cluster.local"
    certs = create(stage, "certs", "--nodes", f"A.example,a.example:7411,[::1]:7401,{long}", "--host", "a.example=www.example")
    for command in ("list", "renew"):
        nodes = line.value(None, "cert", command, certs)[1:]
        assert [row["identity"] for row in nodes] == ["node/::1", "node/a.example", f"node/{long}"]
        assert len({row["days_left"] // 15 for row in nodes}) == 3, f"expirations after cert {command}"
    for nodes in ("a,,b", "a,any", "a,URI:leasehold:admin/x", "a:99999", "10", "x" * 251):
        line.failure(64, "usage", "cert", "create", f"{stage.directory}/other", "--nodes", nodes)


@pytest.mark.skipif(not shutil.which("openssl"), reason="needs openssl")
def test_folders_as_cert_manager_writes_them(stage):
    """Its certificates may have no subject, and its keys are in the traditional format."""
    cluster = NamedCluster(stage)
    os.mkdir(cluster.certs)
    pathlib.Path(cluster.certs, "ca.crt").touch()
    usage = "keyUsage=critical,digitalSignature,keyEncipherment"
    authority = issue(stage, "ca", None, AUTHORITY, f"{usage},keyCertSign", "subjectAltName=URI:leasehold:authority")
    shutil.copy(f"{authority}/tls.crt", f"{cluster.certs}/ca.crt")
    hosts = ",".join(f"IP:{node.host}" for node in cluster.nodes.values())
    for name, names, extended in (
        ("node", f"DNS:*.peers.example,{hosts},URI:leasehold:node", "serverAuth,clientAuth"),
        ("admin-ana", "URI:leasehold:admin/ana", "clientAuth"),
    ):
        extensions = [usage, f"extendedKeyUsage={extended}", f"subjectAltName=critical,{names}"]
        key = issue(stage, f"certs/{name}", signer(authority), *extensions, subject="") + "/tls.key"
        assert processes.run(["openssl", "ec", "-in", key, "-out", key], 10)[0] == 0, "exit status of openssl ec"
    start(cluster, lambda _: f"{cluster.certs}/node")
    check_service(cluster, lambda _: f"{cluster.certs}/node")
    cluster.admin.failure(78, "certificate_invalid", "cert", "kubernetes-secret", authority, "tls")
