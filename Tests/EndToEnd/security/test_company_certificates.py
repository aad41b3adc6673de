"""Certificates as companies have them: an intermediate CA, renewals by other tools, and a public CA for HTTP.

OpenSSL makes all certificates.
"""

import pathlib
import shutil
import signal
import ssl
import sys

import pytest

from harness import processes
from harness.access import new_token
from harness.certificates import AUTHORITY, concatenate, issue, reason, signer, uris
from harness.client import Connection
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.connections import Impostor
from harness.gateway import API, Caller, metrics_of, reachable
from harness.ports import free_base
from harness.python_client import environment
from harness.timing import say, wait_for
from harness.tls import add, create, log_lines, reload_files

NODE = "subjectAltName=URI:leasehold:node/1,IP:127.0.0.1"
WEB = ["extendedKeyUsage=serverAuth", "subjectAltName=DNS:localhost,IP:127.0.0.1"]
#: Python 3.13 and later refuse a CA without it.
CA = [AUTHORITY, "keyUsage=critical,keyCertSign"]
REJECTED = 'leasehold_certificate_rejected{folder="%s"}'


class Company:
    """A root CA, an intermediate for Leasehold, and a sibling that copies the name and the URI of that intermediate."""

    def __init__(self, stage):
        self.stage = stage
        self.root = issue(stage, "root", None, *CA)
        self.issuing, self.sibling = (
            issue(stage, name, signer(self.root), *CA, uris(b"leasehold:authority"), subject="issuing")
            for name in ("issuing", "sibling")
        )

    def identity(self, name, chain, *extensions):
        """A folder that trusts only the intermediate, and whose certificate the first CA of the chain has signed."""
        folder = issue(self.stage, name, signer(chain[0]), *extensions)
        concatenate(f"{folder}/tls.crt", *(f"{owner}/tls.crt" for owner in [folder, *chain]))
        trust(folder, self.issuing)
        return folder


def trust(folder, *authorities):
    concatenate(f"{folder}/ca.crt", *(f"{authority}/tls.crt" for authority in authorities))


def install(source, target, names=("ca.crt", "tls.crt", "tls.key")):
    pathlib.Path(target).mkdir(exist_ok=True)
    for name in names:
        shutil.copy(f"{source}/{name}", target)
    return target


def shows(address, folder):
    """Whether a port shows the certificate of a folder."""
    host, port = address.split(":")
    shown = ssl.get_server_certificate((host, int(port)), timeout=5)
    return pathlib.Path(folder, "tls.crt").read_text(encoding="utf-8").startswith(shown)


@pytest.mark.timeout(90)
def test_company_certificates(stage):
    """An intermediate CA works and its sibling does not. Bad renewals are rejected. HTTP can use a public CA."""
    certs, company = create(stage, "certs"), Company(stage)
    first = company.identity("first", [company.issuing], NODE)
    admin = company.identity("admin", [company.issuing], uris(b"leasehold:admin/ana"))
    folder = install(first, f"{stage.directory}/tls")
    cluster = Cluster(stage, "company", nodes=1, identity=admin, http=True, tls=folder)
    node = cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=admin)
    layouts(company, node, folder, line)
    bad_renewals(company, node, folder, line, f"{certs}/node-1")
    public_authority(company, node, folder, line)
    added_hosts(stage, certs)


def layouts(company, node, folder, line):
    """`ca.crt` contains the intermediate, with or without the root. The sibling identifies no administrator and no node."""
    stage, admin = company.stage, node.cluster.identity
    forger = company.identity("forger", [company.sibling], uris(b"leasehold:admin/eve"))
    poser = company.identity("poser", [company.sibling], NODE)
    for trusted in ([company.issuing], [company.root, company.issuing]):
        for identity in (folder, admin):
            trust(identity, *trusted)
        if company.root in trusted:
            reload_files(node, "certificate_loaded", 0)
            denial = CommandLine(stage.binary, node.client_address, LEASE_TLS=forger).failure(77, "denied", "rights", "show")
            assert "leasehold:admin/eve" in denial["message"], f"the sibling's client has another name: {denial}"
        else:
            reason(node, forger)
        line.table("rights", "show")
        python_acquires(f"https://{node.http_address}", admin)
        with Impostor(poser) as impostor:
            CommandLine(stage.binary, impostor.address, LEASE_TLS=admin).failure(78, "untrusted_node", "get", "a")
        assert impostor.received == b"", "what a client has sent to a node of the sibling"
    only_root = install(folder, f"{stage.directory}/only-root")
    trust(only_root, company.root)
    for unusable, words in ((only_root, "also if it is an intermediate"), (poser, "other nodes would refuse it")):
        status, _, error = processes.run(node.arguments(tls=unusable), 10)
        assert status == 78 and words in error, f"a node with {unusable} exits with {status}: {error}"
    say("an intermediate CA in ca.crt identifies nodes and administrators, and a sibling with its name and URI does not")


def python_acquires(endpoint, folder):
    program = "import leasehold, sys\nwith leasehold.Client(sys.argv[1], tls=sys.argv[2]).lease('python', ttl=5): pass"
    status, _, error = processes.run([sys.executable, "-B", "-c", program, endpoint, folder], 20, env=environment())
    assert status == 0, f"exit status of the Python client ({error})"


def bad_renewals(company, node, folder, line, other_cluster):
    """Each renewal that others would refuse is reported once, and all ports keep the old certificate."""
    stage, issuing = company.stage, company.issuing
    good, admin = install(folder, f"{stage.directory}/good"), node.cluster.identity
    below = issue(stage, "below", signer(issuing), *CA)
    renewals = [
        (company.identity("indirect", [below, issuing], NODE), "must sign it directly"),
        (company.identity("only-server", [issuing], NODE, "extendedKeyUsage=serverAuth"), "purpose"),
        (company.identity("only-client", [issuing], NODE, "extendedKeyUsage=clientAuth"), "purpose"),
        (company.identity("no-host", [issuing], uris(b"leasehold:node/1")), "is not for 127.0.0.1"),
        (other_cluster, "none of the Leasehold CAs in use"),
    ]
    for known, (renewal, words) in enumerate(renewals):
        install(renewal, folder)
        report = reload_files(node, "certificate_invalid", known)
        assert words in report, f"the log does not say {words!r} about {renewal}: {report}"
        rejection = line.value(None, "status")["nodes"][0]["certificate_rejected"]
        assert words in (rejection or ""), f"the status does not say {words!r}: {rejection}"
    wait_for(lambda: metrics_of(Caller(node.http_address, tls=admin)).get(REJECTED % "tls"), 5, "the metric", 0.1)
    assert "new files rejected" in line.table("status"), "the table of status does not show the rejection"
    assert shows(node.client_address, good) and shows(node.http_address, good), "a rejected certificate is in use"
    Caller(node.http_address, tls=admin).post("acquire", name="after", ttl="5s")
    assert len(log_lines(node, "certificate_invalid")) == len(renewals), "number of reports"
    renewed = company.identity("renewed", [issuing], NODE)
    install(renewed, folder)
    reload_files(node, "certificate_loaded", 1)
    assert line.value(None, "status")["nodes"][0]["certificate_rejected"] is None, "rejection after a good renewal"
    wait_for(lambda: shows(node.http_address, renewed), 5, "the new certificate at the HTTP port", 0.1)
    say(f"{len(renewals)} bad renewals are rejected, each with one log line, and show in the status and in a metric")


def public_authority(company, node, folder, line):
    """A node and a gateway show the certificate of a public CA, and reload it. That CA identifies no caller."""
    stage, token = company.stage, new_token(line, "client/worker")[1]
    root = issue(stage, "public-root", None, *CA)
    public = issue(stage, "public", signer(root), *CA)
    first, second = (company.identity(name, [public], *WEB) for name in ("web", "next-web"))
    caller = company.identity("public-client", [public], uris(b"leasehold:admin/eve"))
    browser = f"{stage.directory}/browser"
    pathlib.Path(browser).mkdir()
    for identity in (caller, browser):
        trust(identity, root)
    web = install(first, f"{stage.directory}/http-tls", ("tls.crt", "tls.key"))
    node.kill()
    node.start(http_tls=web)
    gateway, log = f"127.0.0.1:{free_base() + 1}", pathlib.Path(stage.directory, "gateway.log")
    identity = company.identity("gateway", [company.issuing], uris(b"leasehold:client/gateway"), "extendedKeyUsage=clientAuth")
    with open(log, "wb") as errors:
        processes.start(
            [
                stage.binary,
                "gateway",
                "--endpoints",
                node.client_address,
                "--listen-http",
                gateway,
                "--tls",
                identity,
                "--http-tls",
                web,
            ],
            stderr=errors,
        )
    node.cluster.ready()
    addresses = (node.http_address, gateway)
    for address in addresses:
        wait_for(lambda: reachable(address, tls=browser), 5, f"HTTP at {address}")
        Caller(address, tls=browser, token=token).post("acquire", name=address, ttl="5s")
        Caller(address, tls=caller).get(f"{API}status", 401)
    assert shows(node.client_address, folder), "the client port shows the certificate for HTTP"
    Connection(node.client_address, tls=node.cluster.identity).close()
    concatenate(f"{node.cluster.identity}/ca.crt", f"{company.issuing}/tls.crt", f"{root}/tls.crt")
    python_acquires(f"https://{node.http_address}", node.cluster.identity)
    install(second, web, ["tls.crt"])
    assert f"{web}/tls.key" in reload_files(node, "certificate_invalid", 0), "the log does not name the wrong key"
    for address in addresses:
        wait_for(lambda: metrics_of(Caller(address, tls=browser, token=token)).get(REJECTED % "http-tls"), 5, "the metric", 0.1)
        assert shows(address, first), f"{address} has lost its certificate"
    assert log.read_text(encoding="utf-8").count(" certificate_invalid ") == 1, "reports of the gateway"
    install(second, web, ["tls.key"])
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: all(shows(address, second) for address in addresses), 5, "the renewed certificate", 0.1)
    say("a node and a gateway serve and reload a certificate of a public CA, which identifies no caller")


def added_hosts(stage, certs):
    """`cert renew --host` keeps the old names."""
    add(stage, certs, "client", "web", "--host", "old.example")
    line = CommandLine(stage.binary, "")
    line.failure(64, "usage", "cert", "renew", certs, "--host", "4=lost.example")
    line.table("cert", "renew", certs, "--host", "all.example,2=two.example,client/web=new.example", "--days", "1")
    for name, expected in (("node-1", {"all"}), ("node-2", {"all", "two"}), ("client-web", {"old", "new"}), ("admin-ana", set())):
        text = processes.run(["openssl", "x509", "-noout", "-text", "-in", f"{certs}/{name}/tls.crt"], 10)[1]
        found = {label for label in ("all", "two", "old", "new") if f"DNS:{label}.example" in text}
        assert found == expected, f"host names of {name}"
    assert line.run("cert", "list", certs)[0] == 0, "exit status of cert list for new certificates of one day"
