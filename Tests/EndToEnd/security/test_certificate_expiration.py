"""A connection ends with its certificate. After a renewal, it is replaced before that."""

import contextlib
import pathlib
import socket
import sys
import time

import pytest

from harness import processes
from harness.client import Closed, Connection, secure
from harness.electors import SOURCES
from harness.gateway import API, Caller
from harness.python_client import environment
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for
from harness.tls import create, reload_files, sign


def expire_at(end, certs, identity):
    """Gives an identity a certificate that ends at a Unix time. Returns its folder."""
    folder = f"{certs}/{identity.replace('/', '-')}"
    until = time.strftime("%Y%m%d%H%M%SZ", time.gmtime(end))
    names = f"leasehold:{identity},IP:127.0.0.1,IP:127.0.0.2,IP:127.0.0.3"
    sign(certs, folder, names, "20200101000000Z", until, "clientAuth,serverAuth")
    return folder


def test_connections_of_a_client_end_with_its_certificate(stage):
    cluster = SecureCluster(stage, nodes=1, http=True)
    node = cluster.start()
    cluster.client_identity("worker")
    end = int(time.time()) + 5
    identity = expire_at(end, cluster.certs, "client/worker")
    native = Connection(node.client_address, tls=identity, timeout=10)
    idle = secure(socket.create_connection(node.http_address.split(":"), 20), node.host, identity, None)
    with contextlib.closing(native), pytest.raises(Closed):
        while True:
            native.receive(20)
    assert time.time() >= end, "the connection has ended early"
    with idle:
        assert idle.recv(1) == b"", "input of an HTTP connection"
    # OpenSSL reads a coarse clock in whole seconds. Just after the end, it still accepts the certificate.
    time.sleep(max(0, end + 1.1 - time.time()))
    Caller(node.http_address, tls=identity).get(f"{API}lease/a", 401)


@pytest.mark.nightly
def test_node_with_an_expired_certificate_loses_its_peers(stage):
    cluster = SecureCluster(stage, http=True)
    end = int(time.time()) + 12
    for node in list(cluster.nodes.values())[1:]:
        expire_at(end, cluster.certs, f"node/{node.host}")
    cluster.start()
    probe = Caller(cluster.nodes[1].http_address, tls=cluster.identity)
    wait_for(lambda: probe.ask("GET", "/readyz")[0] == 200, 10, "a ready node")
    wait_for(lambda: probe.ask("GET", "/readyz")[0] == 503, 30, "the end of the majority", 0.2)
    assert time.time() >= end, "the majority has ended early"


def connections(cluster):
    """The established TCP connections to the ports of the nodes."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    ports = {cluster.base + offset + number for offset in (0, 100, 200) for number in cluster.nodes}
    return {(row[1], row[2]) for row in rows if row[3] == "01" and int(row[2].split(":")[1], 16) in ports}


@pytest.mark.nightly
@pytest.mark.timeout(120)
def test_connections_are_replaced_one_by_one_after_a_renewal(stage):
    """All certificates end in the same second."""
    cluster = SecureCluster(stage, http=True, election_timeout="2s")
    worker, end = cluster.client_identity("worker"), int(time.time()) + 40
    for identity in ["client/worker", *(f"node/{node.host}" for node in cluster.nodes.values())]:
        expire_at(end, cluster.certs, identity)
    leader = cluster.start()
    variables = environment(LEASEHOLD_ENDPOINTS=cluster.endpoints, LEASEHOLD_TLS=worker)
    commands = [[stage.binary, "run", f"native/{number}", "--ttl", "5s", "--", "sleep", "600"] for number in range(4)]
    commands.append([sys.executable, "-B", SOURCES / "lease.py", f"https://{cluster.nodes[1].http_address}", "python", "5"])
    holders = [processes.start(command, env=variables) for command in commands]

    def tokens():
        return [holder["token"] for lease in cluster.admin.value(None, "list") for holder in lease["holders"]]

    wait_for(lambda: len(tokens()) == len(holders), 20, "all leases", 0.5)
    before, old, seconds = (tokens(), leader.status(10)["term"]), connections(cluster), set()
    cluster.admin.table("cert", "renew", cluster.certs)
    for node in cluster.running:
        reload_files(node, "certificate_loaded", 0)
    while old and time.time() < end - 0.5:
        if old - (current := connections(cluster)):
            seconds.add(int(time.time()))
        old &= current
        time.sleep(0.1)
    assert not old, "connections that were not replaced"
    assert len(seconds) >= 4, "seconds in which connections were replaced"
    # Longer than the TTL.
    time.sleep(end + 6 - time.time())
    assert [holder.poll() for holder in holders] == [None] * len(holders), "exit statuses of the holders"
    assert (tokens(), leader.status(10)["term"]) == before, "tokens and term"


def test_expired_ca_signs_nothing_until_it_is_replaced(stage):
    certs = pathlib.Path(create(stage, "certs"))
    command = f"openssl x509 -in {certs}/ca.crt -signkey {certs}/ca.key -days -1 -out {certs}/ca.crt"
    assert processes.run(command.split(), 10)[0] == 0, "exit status of openssl"
    before = (certs / "admin-ana/tls.crt").read_bytes()
    for words in (["renew", certs], ["client", certs, "worker"]):
        status, _, error = processes.run([stage.binary, "cert", *words], 10)
        assert status == 78 and "the CA has expired" in error and "add-ca" in error, f"result of cert {words[0]}"
    assert (certs / "admin-ana/tls.crt").read_bytes() == before, "certificate after the refusal"
    for words in (["add-ca", certs], ["renew", certs], ["drop-old-ca", certs], ["list", certs]):
        assert processes.run([stage.binary, "cert", *words], 10)[0] == 0, f"exit status of cert {words}"
