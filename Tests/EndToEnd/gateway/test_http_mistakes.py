"""Mistakes and attacks at the HTTP port: wrong protocols, wrong certificates, foreign pages and misplaced tokens."""

import concurrent.futures
import json
import os
import pathlib
import shutil
import socket
import ssl

import pytest

from harness import network, processes
from harness.access import WRONG, new_token
from harness.client import tls_context
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, refused
from harness.timing import say, wait_for
from harness.tls import add, create, sign

#: A name in the certificate of the node.
HOST = "leases.example.com"


@pytest.mark.timeout(60)
def test_http_mistakes(stage):
    """The HTTP port refuses wrong protocols, certificates, origins and hosts. It says why, and nothing changes."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        # This check waits for a cluster of its own, so the others run meanwhile.
        remote = pool.submit(over_network, stage)
        over_loopback(stage)
        remote.result()


def over_loopback(stage):
    """The checks of one node with TLS, and one without TLS and OpenSSL."""
    folder = create(stage, "certs", "--nodes", "1", "--host", HOST)
    secure = Cluster(
        stage,
        "secure",
        nodes=1,
        identity=f"{folder}/admin-ana",
        http=True,
        tls=f"{folder}/node-1",
        audit=f"{stage.directory}/audit",
    )
    plain = Cluster(stage, "plain", nodes=1, http=True, http_host="listed.example")
    plain.nodes[1].start(before=["env", "LEASE_OPENSSL=/nowhere"])
    node, plain_address = secure.start(), plain.ready().http_address
    wrong_protocols(node.http_address, secure.identity)
    wrong_certificates(stage, node, folder)
    foreign_origins(Caller(node.http_address, tls=secure.identity), f"https://{node.http_address}")
    foreign_origins(Caller(plain_address), f"http://{plain_address}")
    host_names(node.http_address, plain_address, secure.identity)
    hostile_record(plain_address)
    refused(Caller(plain_address, token="a"), "GET", API + "leases", 503, "tls_unavailable", "libssl3")
    tokens_in_urls(node, secure.identity)
    unix_socket(stage, plain)
    tls_not_spoken(plain_address, secure.identity)
    logged_certificates(node)
    audited_token(node, secure.identity, f"{stage.directory}/audit")
    uncovered_address(node)


def handshake_error(address, context):
    """The reason why a TLS handshake fails. It must fail at once."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), 3) as connection:
        try:
            context.wrap_socket(connection, server_hostname=host).close()
        except ssl.SSLError as error:
            return str(error.reason)
    raise AssertionError(f"{address} has accepted the handshake")


def wrong_protocols(address, identity):
    """A caller with the wrong protocol gets its answer at once, in the protocol that it used."""
    refused(Caller(address, timeout=3), "GET", API + "leases", 400, "tls_required", "https://")
    old = tls_context(identity, None)
    old.maximum_version = ssl.TLSVersion.TLSv1_2
    assert handshake_error(address, old) == "TLSV1_ALERT_PROTOCOL_VERSION", "answer to TLS 1.2"
    say("plaintext and TLS 1.2 are refused in their own protocol")


def wrong_certificates(stage, node, folder):
    """Each certificate that identifies nobody gets 401 with its own reason."""
    missing, stranger = f"{stage.directory}/missing", f"{create(stage, 'other', '--nodes', '1')}/admin-ana"
    os.makedirs(missing)
    for identity in (missing, stranger):
        shutil.copy(f"{folder}/ca.crt", identity)
    expired, early = (add(stage, folder, "client", name) for name in ("expired", "early"))
    sign(folder, expired, "leasehold:client/expired", "20200101000000Z", "20200201000000Z")
    sign(folder, early, "leasehold:client/early", "20900101000000Z", "20900201000000Z")
    for identity, parts in (
        (missing, ["no certificate"]),
        (stranger, ["issuer"]),
        (expired, ["expired", "2020-01-01", "2020-02-01"]),
        (early, ["not yet valid", "2090-01-01", "2090-02-01"]),
    ):
        for words in parts:
            refused(Caller(node.http_address, tls=identity), "GET", API + "leases", 401, "unauthenticated", words)
    say("a missing, unknown, expired or future certificate gets 401 with its own reason")


def foreign_origins(caller, own):
    """Without `--http-cors`, a page of another origin can neither change nor read anything."""
    scheme, body = own.split(":")[0], {"name": "page"}
    for origin, site in (
        (f"{scheme}://evil.example", "cross-site"),
        (f"{scheme}://127.0.0.1:1", "same-site"),
        ("null", "cross-site"),
    ):
        # Browsers send Sec-Fetch-Site only to HTTPS and loopback addresses.
        for fields in ({"Origin": origin}, {"Origin": origin, "Sec_Fetch_Site": site}):
            refused(caller, "POST", API + "acquire", 403, "cross_origin", body=body, **fields)
        for path in ("/v1/kv/page", "/apis/coordination.k8s.io/v1/namespaces/default/leases/page"):
            lease = {"metadata": {"name": "page"}, "spec": {}}
            assert caller.ask("PUT", path, lease, Origin=origin)[0] == 403, f"status of PUT {path} from {origin}"
        for method, path in (("OPTIONS", "acquire"), ("GET", "leases")):
            caller.ask(method, API + path, Origin=origin, Access_Control_Request_Method="POST")
            allowing = [name for name, _ in caller.response.getheaders() if name.lower().startswith("access-control")]
            assert allowing == [], f"CORS headers for {method} from {origin}"
    assert (caller.get(API + "leases")["leases"], caller.get(API + "records")["records"]) == ([], []), (
        "leases and records after refused requests"
    )
    assert caller.ask("POST", API + "acquire", body, Origin=own)[0] == 200, "status for the own origin"


def host_names(secure, plain, identity):
    """Only plaintext requests without a bearer token need a known host name."""
    caller, port = Caller(plain), plain.split(":")[1]
    for host in ("evil.example", f"evil.example:{port}", "localhost.evil.example", "127.0.0.1.evil.example"):
        refused(caller, "GET", API + "leases", 421, "host_unknown", "--http-host", Host=host)
    for host in (plain, f"[::1]:{port}", f"localhost:{port}", "listed.example"):
        assert caller.ask("GET", API + "leases", Host=host)[0] == 200, f"status with the host {host}"
    caller = Caller(secure, tls=identity)
    assert caller.ask("GET", API + "leases", Host="evil.example")[0] == 200, "status with any host over TLS"
    caller.connection.sock = tls_context(identity, None).wrap_socket(
        socket.create_connection((caller.connection.host, caller.connection.port), 5), server_hostname=HOST
    )
    assert caller.ask("GET", API + "leases", Host=HOST)[0] == 200, "status with a name in the certificate"
    say("foreign origins get 403 and no CORS headers, and unknown hosts get 421")


def hostile_record(address):
    """No interface serves a record as a page."""
    caller = Caller(address)
    for path, query, fields in ((API + "records/a.html", "", {"If_None_Match": "*"}), ("/v1/kv/a.html", "?raw", {})):
        caller.ask("PUT", path, "<script>alert(1)</script>", Content_Type="text/html", **fields)
        status, content = caller.ask("GET", path + query, Accept="text/html")
        assert status == 200 and "<script>" in content, f"{path} has the status {status} and the content {content!r}"
        assert caller.response.getheader("Content-Type") == "application/octet-stream", f"media type of {path}"


def tokens_in_urls(node, identity):
    """A token in a URL is refused, even if the caller has another identity."""
    caller = Caller(node.http_address, tls=identity)
    for key in ("token", "access_token"):
        refused(caller, "GET", f"{API}leases?{key}=leasehold_in_url", 400, "usage", "revoke")
        for path in ("/v1/session/list", "/apis/coordination.k8s.io/v1/leases"):
            caller.get(path)
            caller.get(f"{path}?{key}=leasehold_in_url", 400)
    assert "leasehold_in_url" not in node.said(), "the log contains a query"


def unix_socket(stage, cluster):
    """A Unix socket needs neither `--tls` nor `--insecure`."""
    path = f"{stage.directory}/http.socket"
    processes.start([stage.binary, "gateway", "--endpoints", cluster.endpoints, "--listen-http", f"unix:{path}"])
    caller = Caller("localhost")
    with socket.socket(socket.AF_UNIX) as caller.connection.sock:
        wait_for(lambda: caller.connection.sock.connect_ex(path) == 0, 5, "the gateway")
        caller.get(API + "leases")


def tls_not_spoken(address, identity):
    """A port without TLS answers a handshake with the same alert as the native ports."""
    assert handshake_error(address, tls_context(identity, None)) == "TLSV1_ALERT_INSUFFICIENT_SECURITY", (
        "answer to TLS at a plaintext port"
    )


def logged_certificates(node):
    """The node has logged a refused certificate with its address. It logs only one refusal a second."""
    wait_for(
        lambda: any("connection_refused" in line and "HTTP caller 127.0.0.1:" in line for line in node.said().splitlines()),
        5,
        "a log line for the refused certificates",
    )


def audited_token(node, identity, path):
    """The audit log has a refused bearer token with its address."""

    def is_audited():
        Caller(node.http_address, tls=identity, token=WRONG).get(API + "leases", 401)
        lines = map(json.loads, pathlib.Path(path).read_text(encoding="utf-8").split("\n")[:-1])
        return any(line.get("address") == "127.0.0.1" and "token" in line.get("note", "") for line in lines)

    wait_for(is_audited, 5, "the refused bearer token in the audit log", interval=0.2)


def uncovered_address(node):
    """A node warns if its certificate lacks its HTTP address, because browsers will refuse it."""
    address = node.http_address.replace("127.0.0.1", "127.0.0.2")
    assert " warning " not in node.said().split(" leader ")[0], "the node warns although its certificate has its address"
    node.kill()
    node.start(listen_http=address)
    node.cluster.ready()
    assert any(" warning " in line and "127.0.0.2" in line for line in node.said().splitlines()), (
        "the node does not warn that its certificate lacks its HTTP address"
    )


def over_network(stage):
    """Without TLS, the HTTP port accepts a bearer token only from the same machine."""
    if not network.is_available():
        say("not checked, because this user cannot create a network namespace: tokens in plaintext over a network")
        return
    with network.isolated():
        cluster = Cluster(stage, "open", nodes=1, http=True)
        port = cluster.nodes[1].http_address.split(":")[1]
        node = cluster.start(listen_http=f"0.0.0.0:{port}", insecure=True)
        admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS="")
        _, secret = new_token(admin)
        remote, body = Caller(f"{network.ADDRESS}:{port}"), {"name": "remote"}
        for fields in ({"Authorization": f"Bearer {secret}"}, {"X_Consul_Token": secret}):
            refused(remote, "POST", API + "acquire", 400, "tls_required", "revoke", body, **fields)
        assert remote.get(API + "leases")["leases"] == [], "leases after refused requests"
        Caller(node.http_address, token=secret).post("acquire", **body)
        cluster.stop()
    say("a bearer token in plaintext over a network gets 400 and the advice to revoke it")
