"""Certificates that claim more than their CA may say. OpenSSL signs them, and Python's `ssl` shows them."""

import pathlib
import shutil

import pytest

from harness.certificates import AUTHORITY, concatenate, issue, reason, signer, uris
from harness.client import Connection
from harness.connections import Impostor
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for

ADMINISTRATOR = b"leasehold:admin/eve"


@pytest.fixture(scope="module")
def cluster(module_stage):
    return SecureCluster(module_stage, nodes=1)


@pytest.fixture(scope="module")
def issuers(module_stage, cluster):
    """The certificate and the key of each CA, by name."""
    return {
        "own": (f"{cluster.certs}/ca.crt", f"{cluster.certs}/ca.key"),
        "company": signer(issue(module_stage, "company", None, AUTHORITY)),
        # Unlike the CA of `leasehold cert`, this Leasehold CA allows intermediates.
        "lenient": signer(issue(module_stage, "lenient", None, AUTHORITY, uris(b"leasehold:authority"))),
    }


@pytest.fixture(scope="module")
def node(cluster, issuers):
    """A node that trusts all three CAs."""
    concatenate(f"{cluster.certs}/node-127.0.0.1/ca.crt", *(certificate for certificate, _ in issuers.values()))
    return cluster.start()


@pytest.mark.parametrize("issuer", ["own", "lenient"])
def test_leasehold_ca_identifies_an_administrator(module_stage, node, issuers, issuer):
    identity = issue(module_stage, f"signed-by-{issuer}", issuers[issuer], uris(ADMINISTRATOR))
    Connection(node.client_address, tls=identity, timeout=10).close()


def test_intermediate_below_a_leasehold_ca_identifies_nobody(module_stage, node, issuers):
    intermediate = signer(issue(module_stage, "intermediate", issuers["lenient"], AUTHORITY))
    indirect = issue(module_stage, "indirect", intermediate, uris(ADMINISTRATOR))
    concatenate(f"{indirect}/tls.crt", f"{indirect}/tls.crt", intermediate[0])
    reason(node, indirect)


INVALID_NAMES = {
    "zero": ("own", uris(ADMINISTRATOR + b"\0.example")),
    "long": ("own", uris(b"leasehold:" + b"client/".ljust(256, b"a"))),
    "two": ("own", uris(b"leasehold:client/eve", ADMINISTRATOR)),
    "none": ("own",),
    "no-scheme": ("company", uris(b"admin/ana")),
    "foreign-zero": ("company", uris(b"spiffe://company/a\0b")),
}


@pytest.mark.parametrize("name", INVALID_NAMES)
def test_certificate_without_exactly_one_valid_name_is_refused(module_stage, node, issuers, name):
    issuer, *extensions = INVALID_NAMES[name]
    reason(node, issue(module_stage, name, issuers[issuer], *extensions))


def test_name_of_a_new_client_cannot_add_a_second_uri(cluster):
    cluster.line("").failure(64, "usage", "cert", "client", cluster.certs, "a,URI:leasehold:admin/x")


@pytest.mark.parametrize(
    "identity, subject, extensions",
    [("cn/admin/ana", "admin\\/ana", []), ("leasehold:admin/ana", None, [uris(b"leasehold:admin/ana")])],
    ids=["by-name", "by-uri"],
)
def test_other_ca_makes_only_ordinary_clients(module_stage, node, issuers, identity, subject, extensions):
    line = node.cluster.line(issue(module_stage, identity.replace("/", "-"), issuers["company"], *extensions, subject=subject))
    for words in (["get", "a"], ["rule", "list"]):
        message = line.failure(77, "denied", *words)["message"]
        assert identity in message, f"the client is not called {identity}: {message}"


@pytest.mark.parametrize(
    "issuer, names", [("own", "URI:leasehold:client/eve,IP:127.0.0.1"), ("company", "IP:127.0.0.1")], ids=["client", "proxy"]
)
def test_host_name_does_not_identify_a_node(module_stage, cluster, issuers, issuer, names):
    server = issue(module_stage, f"server-of-{issuer}", issuers[issuer], f"subjectAltName={names}")
    identity = cluster.client_identity("careful")
    concatenate(f"{identity}/ca.crt", issuers["own"][0], issuers["company"][0])
    with Impostor(server) as impostor:
        cluster.line(identity, impostor.address).failure(78, "untrusted_node", "get", "a")
    assert impostor.received == b"", f"what a client has sent to {server}"


def test_host_name_suffices_for_a_client_that_knows_no_leasehold_ca(module_stage, cluster, issuers):
    identity = cluster.client_identity("proxied")
    concatenate(f"{identity}/ca.crt", issuers["company"][0])
    with Impostor(issue(module_stage, "proxy", issuers["company"], "subjectAltName=IP:127.0.0.1")) as impostor:
        line = cluster.line(identity, impostor.address)
        wait_for(lambda: line.run("get", "a", "--timeout", "300ms") and impostor.received, 30, "a handshake at the proxy")


def test_node_sends_nothing_to_another_node_at_the_address_of_a_peer(stage):
    cluster = SecureCluster(stage)
    with Impostor(f"{cluster.certs}/node-127.0.0.2", cluster.nodes[1].peer_address, "leasehold-peer") as impostor:
        cluster.nodes[3].start()
        wait_for(lambda: "it belongs to node/127.0.0.2" in cluster.nodes[3].said(), 30, "the wrong certificate in the log")
    assert impostor.received == b"", "what a node has sent to the wrong one"


#: A folder in the place of a file is unreadable even for root.
DAMAGES = {"text": lambda path: path.write_text("no PEM"), "missing": lambda path: None, "unreadable": pathlib.Path.mkdir}


@pytest.mark.parametrize("damage", DAMAGES)
@pytest.mark.parametrize("name", ["ca.crt", "tls.crt", "tls.key"])
def test_client_names_its_unusable_file(stage, node, name, damage):
    path = pathlib.Path(shutil.copytree(node.cluster.identity, f"{stage.directory}/damaged"), name)
    path.unlink()
    DAMAGES[damage](path)
    message = node.cluster.line(str(path.parent)).failure(78, "certificate_invalid", "get", "a")["message"]
    assert str(path) in message, f"the message does not name {path}: {message}"
