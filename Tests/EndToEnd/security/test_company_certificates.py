"""Certificates as companies have them: an intermediate CA, renewals by other tools, and a public CA for HTTP.

OpenSSL makes all certificates.
"""

import pathlib
import shutil
import signal
import ssl
import sys

import pytest

from harness import libraries, processes
from harness.access import new_credential
from harness.certificates import AUTHORITY, concatenate, issue, reason, signer, uris
from harness.client import Connection
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.connections import Impostor
from harness.gateway import API, Caller, metrics_of, reachable
from harness.network import Names
from harness.ports import free_base
from harness.python_client import environment
from harness.timing import wait_for
from harness.tls import create, log_lines, reload_files

NODE = "subjectAltName=URI:leasehold:node/127.0.0.1,IP:127.0.0.1"
WEB = ["extendedKeyUsage=serverAuth", "subjectAltName=DNS:localhost,IP:127.0.0.1"]
#: Python 3.13 and later refuse a CA without it.
CA = [AUTHORITY, "keyUsage=critical,keyCertSign"]
REJECTED = 'leasehold_certificate_invalid{folder="%s"}'


class Company:
    """A root CA, an intermediate for Leasehold, and a sibling that copies the name and the URI of that intermediate."""

    def __init__(self, stage):
        self.stage = stage
        self.other_cluster = create(stage, "certs")
        self.root = issue(stage, "root", None, *CA)
        self.issuing, self.sibling = (
            issue(stage, name, signer(self.root), *CA, uris(b"leasehold:authority"), subject="issuing")
            for name in ("issuing", "sibling")
        )
        self.forger = self.identity("forger", [self.sibling], uris(b"leasehold:admin/eve"))
        self.poser = self.identity("poser", [self.sibling], NODE)

    def identity(self, name, chain, *extensions):
        """A folder that trusts only the intermediate, and whose certificate the first CA of the chain has signed."""
        folder = issue(self.stage, name, signer(chain[0]), *extensions)
        concatenate(f"{folder}/tls.crt", *(f"{owner}/tls.crt" for owner in [folder, *chain]))
        trust(folder, self.issuing)
        return folder


class Site:
    """A node that has not been started, and its administrator. The intermediate has signed both."""

    def __init__(self, company, name, **options):
        self.folder = company.identity(f"{name}-node", [company.issuing], NODE)
        self.admin = company.identity(f"{name}-admin", [company.issuing], uris(b"leasehold:admin/ana"))
        self.cluster = Cluster(company.stage, name, nodes=1, identity=self.admin, http=True, tls=self.folder, **options)
        self.node = self.cluster.nodes[1]
        self.line = CommandLine(company.stage.binary, self.cluster.endpoints, LEASEHOLD_TLS=self.admin)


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
    shown = ssl.get_server_certificate((host, int(port)), timeout=10)
    return pathlib.Path(folder, "tls.crt").read_text(encoding="utf-8").startswith(shown)


def python_acquires(endpoint, folder):
    program = "import leasehold, sys\nwith leasehold.Client(sys.argv[1], tls=sys.argv[2]).lease('python', ttl=60): pass"
    status, _, error = processes.run([sys.executable, "-B", "-c", program, endpoint, folder], 20, env=environment())
    assert status == 0, f"exit status of the Python client ({error})"


@pytest.fixture(scope="module")
def company(module_stage):
    return Company(module_stage)


# An intermediate CA


@pytest.fixture(scope="module")
def without_root(company):
    """`ca.crt` contains only the intermediate."""
    site = Site(company, "without-root")
    site.cluster.start()
    return site


@pytest.fixture(scope="module")
def with_root(company):
    """The root was added to `ca.crt` of a running node."""
    site = Site(company, "with-root")
    site.cluster.start()
    for identity in (site.folder, site.admin):
        trust(identity, company.root, company.issuing)
    reload_files(site.node, "certificate_loaded", 0)
    return site


@pytest.fixture(params=["without_root", "with_root"])
def site(request):
    return request.getfixturevalue(request.param)


def test_intermediate_identifies_nodes_and_administrators(site):
    site.line.table("rule", "list")
    python_acquires(f"https://{site.node.http_address}", site.admin)


def test_client_that_trusts_only_the_root_accepts_a_host_name_with_a_dot(stage, namespace):
    company = Company(stage)
    site = Site(company, "dotted")
    install(company.identity("named", [company.issuing], NODE + ",DNS:node.example"), site.folder)
    site.cluster.start()
    folder = install(site.admin, f"{stage.directory}/client")
    trust(folder, company.root)
    names = Names(stage.directory, "127.0.0.1 node.example. other.example.")
    line = CommandLine(stage.binary, "", prefix=names.prefix, LEASEHOLD_TLS=folder)
    port = site.node.client_address.split(":")[1]
    line.table("list", "--endpoints", f"node.example.:{port}")
    line.failure(78, "untrusted_node", "list", "--endpoints", f"other.example.:{port}")


def test_typescript_trusts_the_intermediate_alone(company, without_root):
    def read(address):
        program = (
            "new (require('leasehold').Client)().get('a').then(() => console.log('read'), (error) => console.log(error.code))"
        )
        return libraries.run_node("-e", program, LEASEHOLD_ENDPOINTS=f"https://{address}", LEASEHOLD_TLS=without_root.admin)

    assert read(without_root.node.http_address) == (0, "read\n")
    with Impostor(company.poser) as impostor:
        assert read(impostor.address) == (0, "untrusted_node\n")


def test_client_sends_nothing_to_a_node_of_the_sibling(binary, company, site):
    with Impostor(company.poser) as impostor:
        CommandLine(binary, impostor.address, LEASEHOLD_TLS=site.admin).failure(78, "untrusted_node", "get", "a")
    assert impostor.received == b"", "what a client has sent to a node of the sibling"


def test_administrator_of_the_sibling_is_refused_without_the_root(company, without_root):
    reason(without_root.node, company.forger)


def test_administrator_of_the_sibling_is_an_ordinary_client_with_the_root(binary, company, with_root):
    denial = CommandLine(binary, with_root.node.client_address, LEASEHOLD_TLS=company.forger).failure(
        77, "denied", "rule", "list"
    )
    assert "leasehold:admin/eve" in denial["message"], f"the sibling's client has another name: {denial}"


def check_no_start(site, unusable, words):
    status, _, error = processes.run(site.node.arguments(tls=unusable), 20)
    assert status == 78 and words in error, f"a node with {unusable} exits with {status}: {error}"


def test_node_that_trusts_only_the_root_does_not_start(company):
    site = Site(company, "only-root")
    trust(site.folder, company.root)
    check_no_start(site, site.folder, "even if it is an intermediate")


def test_node_of_the_sibling_does_not_start(company):
    check_no_start(Site(company, "posing"), company.poser, "other nodes would refuse it")


# Renewals

BAD_RENEWALS = {
    "indirect": "must sign it directly",
    "only-server": "purpose",
    "only-client": "purpose",
    "no-host": "is not for 127.0.0.1",
    "other-cluster": "none of the Leasehold CAs in use",
}


def bad_renewal(company, kind):
    issuing = company.issuing
    if kind == "other-cluster":
        return f"{company.other_cluster}/node-127.0.0.1"
    if kind == "indirect":
        return company.identity(kind, [issue(company.stage, "below", signer(issuing), *CA), issuing], NODE)
    extensions = {
        "only-server": [NODE, "extendedKeyUsage=serverAuth"],
        "only-client": [NODE, "extendedKeyUsage=clientAuth"],
        "no-host": [uris(b"leasehold:node/127.0.0.1")],
    }
    return company.identity(kind, [issuing], *extensions[kind])


@pytest.mark.parametrize("kind", BAD_RENEWALS)
def test_renewal_that_others_would_refuse_is_rejected_until_a_good_one_follows(company, without_root, kind):
    node, folder, admin, line = without_root.node, without_root.folder, without_root.admin, without_root.line
    renewal, words = bad_renewal(company, kind), BAD_RENEWALS[kind]
    good, known = install(folder, f"{company.stage.directory}/good"), len(log_lines(node, "certificate_invalid"))

    def is_rejected_in_metrics():
        return metrics_of(Caller(node.http_address, tls=admin)).get(REJECTED % "tls")

    install(renewal, folder)
    report = reload_files(node, "certificate_invalid", known)
    assert words in report, f"the log does not say {words!r} about {renewal}: {report}"
    rejection = line.value(None, "status")["nodes"][0]["certificate_invalid"]
    assert words in (rejection or ""), f"the status does not say {words!r}: {rejection}"
    wait_for(is_rejected_in_metrics, 20, "the metric", 0.1)
    assert "(certificate_invalid)" in line.table("status"), "the table of status does not show the rejection"
    assert shows(node.client_address, good) and shows(node.http_address, good), "a rejected certificate is in use"
    Caller(node.http_address, tls=admin).post("acquire", name=kind, ttl="1h")
    assert len(log_lines(node, "certificate_invalid")) == known + 1, "number of reports"

    renewed, loaded = company.identity(f"after-{kind}", [company.issuing], NODE), len(log_lines(node, "certificate_loaded"))
    install(renewed, folder)
    reload_files(node, "certificate_loaded", loaded)
    assert line.value(None, "status")["nodes"][0]["certificate_invalid"] is None, "rejection after a good renewal"
    wait_for(lambda: shows(node.http_address, renewed), 5, "the new certificate at the HTTP port", 0.1)


# A public CA for HTTP


class PublicSite(Site):
    """A running node and a gateway, which show the certificate of a public CA to HTTP clients."""

    def __init__(self, company):
        stage = company.stage
        self.root = issue(stage, "public-root", None, *CA)
        self.authority = issue(stage, "public-issuing", signer(self.root), *CA)
        self.first = company.identity("web", [self.authority], *WEB)
        self.web = install(self.first, f"{stage.directory}/http-tls", ("tls.crt", "tls.key"))
        self.browser = f"{stage.directory}/browser"
        pathlib.Path(self.browser).mkdir()
        trust(self.browser, self.root)
        super().__init__(company, "public", http_tls=self.web)
        self.cluster.start()
        self.credential = new_credential(self.line, "client/worker")[1]
        gateway, self.gateway_log = f"127.0.0.1:{free_base() + 1}", pathlib.Path(stage.directory, "gateway.log")
        identity = company.identity(
            "gateway", [company.issuing], uris(b"leasehold:client/gateway"), "extendedKeyUsage=clientAuth"
        )
        flags = ["--endpoints", self.node.client_address, "--listen-http", gateway, "--tls", identity, "--http-tls", self.web]
        with open(self.gateway_log, "wb") as errors:
            processes.start([stage.binary, "gateway", *flags], stderr=errors)
        self.addresses = {"node": self.node.http_address, "gateway": gateway}
        for address in self.addresses.values():
            wait_for(lambda: reachable(address, tls=self.browser), 20, f"HTTP at {address}")

    def caller(self, address):
        return Caller(address, tls=self.browser, credential=self.credential)


@pytest.fixture(scope="module")
def public(company):
    return PublicSite(company)


@pytest.mark.parametrize("server", ["node", "gateway"])
def test_http_client_needs_to_trust_only_the_public_ca(public, server):
    public.caller(public.addresses[server]).post("acquire", name=server, ttl="1h")


@pytest.mark.parametrize("server", ["node", "gateway"])
def test_public_ca_identifies_no_caller(company, public, server):
    caller = company.identity(f"caller-of-{server}", [public.authority], uris(b"leasehold:admin/eve"))
    trust(caller, public.root)
    Caller(public.addresses[server], tls=caller).get(f"{API}status", 401)


def test_client_port_does_not_show_the_public_certificate(public):
    assert shows(public.node.client_address, public.folder), "the client port shows the certificate for HTTP"
    Connection(public.node.client_address, tls=public.admin, timeout=10).close()


def test_python_client_accepts_the_public_certificate(company, public):
    identity = install(public.admin, f"{company.stage.directory}/python")
    trust(identity, company.issuing, public.root)
    python_acquires(f"https://{public.node.http_address}", identity)


def test_public_certificate_is_replaced_once_its_key_fits(company, public):
    node, web, addresses = public.node, public.web, public.addresses.values()
    second = company.identity("next-web", [public.authority], *WEB)
    install(second, web, ["tls.crt"])
    assert f"{web}/tls.key" in reload_files(node, "certificate_invalid", 0), "the log does not name the wrong key"
    for address in addresses:
        wait_for(lambda: metrics_of(public.caller(address)).get(REJECTED % "http-tls"), 20, "the metric", 0.1)
        assert shows(address, public.first), f"{address} has lost its certificate"
    assert public.gateway_log.read_text(encoding="utf-8").count(" certificate_invalid ") == 1, "reports of the gateway"
    install(second, web, ["tls.key"])
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: all(shows(address, second) for address in addresses), 20, "the renewed certificate", 0.1)
