"""Certificates that claim more than their CA may say. OpenSSL signs them, and Python's `ssl` shows them."""

import pathlib
import shutil

import pytest

from harness.certificates import AUTHORITY, concatenate, issue, reason, signer, uris
from harness.client import Connection
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.connections import Impostor
from harness.timing import say, wait_for
from harness.tls import add, create


@pytest.mark.timeout(90)
def test_forgeries(stage):
    """Forged and mistaken certificates make nobody an administrator or a node."""
    folder = create(stage, "certs")
    own = (f"{folder}/ca.crt", f"{folder}/ca.key")
    company = signer(issue(stage, "company", None, AUTHORITY))
    # Unlike the CA of `leasehold cert`, this Leasehold CA allows intermediates.
    lenient = signer(issue(stage, "lenient", None, AUTHORITY, uris(b"leasehold:authority")))
    concatenate(f"{folder}/node-1/ca.crt", own[0], company[0], lenient[0])
    cluster = Cluster(stage, "forged", nodes=1, identity=f"{folder}/admin-ana", tls=f"{folder}/node-{{id}}")
    node = cluster.start()
    invalid_names(stage, node, own, company, lenient)
    foreign_administrators(stage, node, company)
    false_nodes(stage, folder, own, company)
    wrong_peer(stage, folder)
    unusable_files(stage, node, folder)


def invalid_names(stage, node, own, company, lenient):
    """Certificates with a valid signature, but without exactly one valid name."""
    administrator = b"leasehold:admin/eve"
    for name, issuer in (("signed-by-own", own), ("signed-by-lenient", lenient)):
        Connection(node.client_address, tls=issue(stage, name, issuer, uris(administrator))).close()
    intermediate = signer(issue(stage, "intermediate", lenient, AUTHORITY))
    indirect = issue(stage, "indirect", intermediate, uris(administrator))
    concatenate(f"{indirect}/tls.crt", f"{indirect}/tls.crt", intermediate[0])
    identities = [
        indirect,
        issue(stage, "zero", own, uris(administrator + b"\0.example")),
        issue(stage, "long", own, uris(b"leasehold:" + b"client/".ljust(256, b"a"))),
        issue(stage, "two", own, uris(b"leasehold:client/eve", administrator)),
        issue(stage, "none", own),
        issue(stage, "no-scheme", company, uris(b"admin/ana")),
        issue(stage, "foreign-zero", company, uris(b"spiffe://company/a\0b")),
    ]
    for identity in identities:
        reason(node, identity)
    CommandLine(stage.binary, "").failure(64, "usage", "cert", "client", f"{stage.directory}/certs", "a,URI:leasehold:admin/x")
    say(f"{len(identities)} certificates with a valid signature and an invalid name are refused")


def foreign_administrators(stage, node, company):
    """Another CA makes only ordinary clients, whatever it calls them."""
    for principal, identity in (
        ("cn/admin/ana", issue(stage, "by-name", company, subject="admin\\/ana")),
        ("leasehold:admin/ana", issue(stage, "by-uri", company, uris(b"leasehold:admin/ana"))),
    ):
        line = CommandLine(stage.binary, node.client_address, LEASE_TLS=identity)
        for words in (["get", "a"], ["rights", "show"]):
            message = line.failure(77, "denied", *words)["message"]
            assert principal in message, f"the client is not called {principal}: {message}"


def false_nodes(stage, folder, own, company):
    """A host name identifies a node only for clients that know no Leasehold CA."""
    posing = issue(stage, "posing", own, "subjectAltName=URI:leasehold:client/eve,IP:127.0.0.1")
    proxy = issue(stage, "proxy", company, "subjectAltName=IP:127.0.0.1")
    identity = add(stage, folder, "client", "careful")
    concatenate(f"{identity}/ca.crt", own[0], company[0])
    for server in (posing, proxy):
        with Impostor(server) as impostor:
            CommandLine(stage.binary, impostor.address, LEASE_TLS=identity).failure(78, "untrusted_node", "get", "a")
        assert impostor.received == b"", f"what a client has sent to {server}"
    concatenate(f"{identity}/ca.crt", company[0])
    with Impostor(proxy) as impostor:
        line = CommandLine(stage.binary, impostor.address, LEASE_TLS=identity)
        wait_for(lambda: line.run("get", "a", "--timeout", "300ms") and impostor.received, 10, "a handshake at the proxy")
    say("neither a client nor a server of another CA passes for a node")


def wrong_peer(stage, folder):
    """A node sends nothing to node 2 at the address of node 1."""
    cluster = Cluster(stage, "misled", tls=f"{folder}/node-{{id}}")
    with Impostor(f"{folder}/node-2", cluster.nodes[1].peer_address, "leasehold-peer") as impostor:
        cluster.nodes[3].start()
        wait_for(lambda: "it belongs to node 2" in cluster.nodes[3].said(), 10, "the wrong certificate in the log")
    assert impostor.received == b"", "what a node has sent to the wrong one"


def unusable_files(stage, node, folder):
    """The error names the file. A folder in its place is unreadable even for root."""
    damages = {"text": lambda path: path.write_text("no PEM"), "missing": lambda path: None, "unreadable": pathlib.Path.mkdir}
    for name in ("ca.crt", "tls.crt", "tls.key"):
        for kind, damage in damages.items():
            path = pathlib.Path(shutil.copytree(f"{folder}/admin-ana", f"{stage.directory}/{kind}-{name}"), name)
            path.unlink()
            damage(path)
            line = CommandLine(stage.binary, node.client_address, LEASE_TLS=str(path.parent))
            message = line.failure(78, "certificate_invalid", "get", "a")["message"]
            assert str(path) in message, f"the message does not name {path}: {message}"
