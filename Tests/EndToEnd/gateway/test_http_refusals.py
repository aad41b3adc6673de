"""What the HTTP port refuses: malformed requests, wrong protocols and certificates, foreign pages and misplaced credentials."""

import json
import pathlib
import shutil
import socket
import ssl

import pytest

from harness import network, processes
from harness.access import WRONG, new_credential
from harness.client import tls_context
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, SecureCluster, exchange, refused, start_http
from harness.timing import wait_for
from harness.tls import add, create, sign

#: A name in the certificate of the node.
HOST = "leases.example.com"
POST = f"POST {API}acquire HTTP/1.1\r\nHost: localhost\r\n"
MALFORMED = {
    "bare_line_feed": (400, "GET / HTTP/1.1\n\n"),
    "space_before_colon": (400, "GET / HTTP/1.1\r\nHost : a\r\n\r\n"),
    "no_request_line": (400, "nonsense\r\n"),
    "two_lengths": (400, POST + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n{}"),
    "unknown_method": (501, "BREW / HTTP/1.1\r\n\r\n"),
    "long_body": (413, POST + "Content-Length: 70000\r\n\r\n" + "a" * 70_000),
    "long_header": (431, "GET / HTTP/1.1\r\nA: " + "a" * 20_000),
    "long_target": (414, "GET /" + "a" * 20_000),
    "http_2": (505, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
}


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, http_host="listed.example")


@pytest.fixture(scope="module")
def secure(module_stage):
    return SecureCluster(module_stage, hosts=HOST, audit=f"{module_stage.directory}/audit")


@pytest.fixture
def secure_address(secure):
    return secure.nodes[1].http_address


@pytest.fixture
def secure_caller(secure, secure_address):
    return Caller(secure_address, tls=secure.identity)


@pytest.mark.parametrize("status, text", MALFORMED.values(), ids=MALFORMED.keys())
def test_malformed_request_gets_its_own_status(address, status, text):
    answer = exchange(address, text.encode(), 20)
    assert answer.startswith(f"HTTP/1.1 {status} ".encode()), f"{text[:60]!r} got {answer[:200]!r}, not {status}"


@pytest.mark.parametrize(
    "status, fields",
    [
        pytest.param(403, {"Origin": "http://evil.example"}, id="foreign_origin"),
        pytest.param(403, {"Sec_Fetch_Site": "cross-site"}, id="cross_site"),
        pytest.param(421, {"Host": "evil.example"}, id="unknown_host"),
        pytest.param(401, {"Authorization": "Bearer a"}, id="wrong_credential"),
    ],
)
def test_refused_acquire_has_no_effect(caller, name, status, fields):
    assert caller.ask("POST", API + "acquire", {"name": name, "ttl": "15s"}, **fields)[0] == status, f"status with {fields}"
    assert caller.get(f"{API}lease/{name}")["holders"] == [], "holders after refused requests"


def test_wrong_method_gets_405(caller):
    assert caller.ask("DELETE", API + "lease/a")[0] == 405, "status of DELETE"


def handshake_error(address, context):
    """The reason why a TLS handshake fails."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), 20) as connection:
        try:
            context.wrap_socket(connection, server_hostname=host).close()
        except ssl.SSLError as error:
            return str(error.reason)
    raise AssertionError(f"{address} has accepted the handshake")


def test_plaintext_at_a_tls_port_gets_an_http_error(secure_address):
    refused(Caller(secure_address), "GET", API + "leases", 400, "tls_required", "https://")


def test_tls_1_2_gets_an_alert(secure, secure_address):
    old = tls_context(secure.identity, None)
    old.maximum_version = ssl.TLSVersion.TLSv1_2
    assert handshake_error(secure_address, old) == "TLSV1_ALERT_PROTOCOL_VERSION", "answer to TLS 1.2"


def test_tls_at_a_plaintext_port_gets_the_alert_of_the_native_ports(address, secure):
    reason = handshake_error(address, tls_context(secure.identity, None))
    assert reason == "TLSV1_ALERT_INSUFFICIENT_SECURITY", "answer to TLS at a plaintext port"


def test_node_without_openssl_serves_http_and_names_the_library_for_credentials(stage, secure):
    address = Cluster(stage, "plain", nodes=1, http=True).start(before=["env", "LEASEHOLD_SERVE_OPENSSL=/nowhere"]).http_address
    Caller(address).post("acquire", name="a", ttl="15s")
    refused(Caller(address, credential="a"), "GET", API + "leases", 503, "tls_unavailable", "libssl3")
    assert handshake_error(address, tls_context(secure.identity, None)) == "TLSV1_ALERT_INSUFFICIENT_SECURITY"


@pytest.fixture
def stranger(stage, secure):
    """An identity that trusts the cluster, and has a certificate of another CA."""
    identity = f"{create(stage, 'other')}/admin-ana"
    shutil.copy(f"{secure.trust}/ca.crt", identity)
    return identity


def check_unauthenticated(address, identity, *parts):
    for words in parts:
        refused(Caller(address, tls=identity), "GET", API + "leases", 401, "unauthenticated", words)


def test_missing_certificate_gets_401_with_the_reason(secure, secure_address):
    check_unauthenticated(secure_address, secure.trust, "no certificate")


def test_certificate_of_another_ca_gets_401_with_the_reason(secure_address, stranger):
    check_unauthenticated(secure_address, stranger, "issuer")


@pytest.mark.parametrize("year, reason", [(2020, "expired"), (2090, "not yet valid")], ids=["expired", "future"])
def test_certificate_outside_its_validity_gets_401_with_the_dates(stage, secure, secure_address, name, year, reason):
    identity = add(stage, secure.certificates, "client", name)
    sign(secure.certificates, identity, f"leasehold:client/{name}", f"{year}0101000000Z", f"{year}0201000000Z")
    check_unauthenticated(secure_address, identity, reason, f"{year}-01-01", f"{year}-02-01")


def test_refused_certificate_is_logged_with_its_address(secure, secure_address, stranger):
    node = secure.nodes[1]
    known = len(node.said())

    def is_logged():
        # A node logs only one refusal a second.
        Caller(secure_address, tls=stranger).get(API + "leases", 401)
        return any("connection_refused" in line and "HTTP client 127.0.0.1:" in line for line in node.said()[known:].splitlines())

    wait_for(is_logged, 20, "a log line for the refused certificates", interval=0.2)


def test_refused_credential_is_audited_with_its_address(secure, secure_address):
    def is_audited():
        Caller(secure_address, tls=secure.identity, credential=WRONG).get(API + "leases", 401)
        lines = map(json.loads, pathlib.Path(secure.options["audit"]).read_text(encoding="utf-8").split("\n")[:-1])
        return any(line.get("address") == "127.0.0.1" and "credential" in line.get("note", "") for line in lines)

    wait_for(is_audited, 20, "the refused credential in the audit log", interval=0.2)


@pytest.fixture(params=["http", "https"])
def page(request, caller, secure_caller):
    """A caller of a node without `--http-cors`, and the scheme of that node."""
    return (caller if request.param == "http" else secure_caller), request.param


@pytest.mark.parametrize(
    "origin, site",
    [("{}://evil.example", "cross-site"), ("{}://127.0.0.1:1", "same-site"), ("null", "cross-site")],
    ids=["other_host", "other_port", "null"],
)
def test_page_of_another_origin_can_neither_change_nor_read(page, name, origin, site):
    caller, scheme = page
    origin = origin.format(scheme)
    # Browsers send Sec-Fetch-Site only to HTTPS and loopback addresses.
    for fields in ({"Origin": origin}, {"Origin": origin, "Sec_Fetch_Site": site}):
        refused(caller, "POST", API + "acquire", 403, "denied", body={"name": name, "ttl": "15s"}, **fields)
    for path in (f"/v1/kv/{name}", f"/apis/coordination.k8s.io/v1/namespaces/default/leases/{name}"):
        lease = {"metadata": {"name": name}, "spec": {}}
        assert caller.ask("PUT", path, lease, Origin=origin)[0] == 403, f"status of PUT {path} from {origin}"
    for method, path in (("OPTIONS", "acquire"), ("GET", "leases")):
        caller.ask(method, API + path, Origin=origin, Access_Control_Request_Method="POST")
        allowing = [field for field, _ in caller.response.getheaders() if field.lower().startswith("access-control")]
        assert allowing == [], f"CORS headers for {method} from {origin}"
    stored = caller.get(API + "leases")["leases"] + caller.get(API + "records")["records"]
    assert [entry for entry in stored if name in entry["name"]] == [], "leases and records after refused requests"


def test_page_of_the_own_origin_can_acquire(page, name):
    caller, scheme = page
    own = f"{scheme}://{caller.connection.host}:{caller.connection.port}"
    assert caller.ask("POST", API + "acquire", {"name": name, "ttl": "15s"}, Origin=own)[0] == 200, "status for the own origin"


@pytest.mark.parametrize("host", ["evil.example", "evil.example:PORT", "localhost.evil.example", "127.0.0.1.evil.example"])
def test_plaintext_request_with_an_unknown_host_gets_421(caller, host):
    host = host.replace("PORT", str(caller.connection.port))
    refused(caller, "GET", API + "leases", 421, "host_unknown", "--http-host", Host=host)


@pytest.mark.parametrize("host", ["127.0.0.1:PORT", "[::1]:PORT", "localhost:PORT", "listed.example"])
def test_loopback_and_listed_hosts_are_known(caller, host):
    host = host.replace("PORT", str(caller.connection.port))
    assert caller.ask("GET", API + "leases", Host=host)[0] == 200, f"status with the host {host}"


def test_request_over_tls_can_have_any_host(secure_caller):
    assert secure_caller.ask("GET", API + "leases", Host="evil.example")[0] == 200, "status with any host over TLS"


def test_node_serves_a_further_name_of_its_certificate(secure, secure_caller):
    connection = secure_caller.connection
    plain = socket.create_connection((connection.host, connection.port), 20)
    connection.sock = tls_context(secure.identity, None).wrap_socket(plain, server_hostname=HOST)
    assert secure_caller.ask("GET", API + "leases", Host=HOST)[0] == 200, "status with a name in the certificate"


def test_node_warns_if_its_certificate_lacks_its_http_address(stage):
    cluster = SecureCluster(stage)
    node = cluster.nodes[1]

    def warnings():
        return [line for line in node.said().splitlines() if " warning " in line and "certificate" in line]

    assert warnings() == [], "the node warns although its certificate has its address"
    node.kill()
    cluster.start(listen_http=node.http_address.replace("127.0.0.1", "127.0.0.2"))
    wait_for(
        lambda: any("127.0.0.2" in line for line in warnings()),
        20,
        "the node does not warn that its certificate lacks its HTTP address",
    )


@pytest.mark.parametrize(
    "path, query, fields",
    [(API + "record/a.html", "", {"If_None_Match": "*"}), ("/v1/kv/a.html", "?raw", {})],
    ids=["native", "consul"],
)
def test_record_is_never_served_as_a_page(caller, path, query, fields):
    caller.ask("PUT", path, "<script>alert(1)</script>", Content_Type="text/html", **fields)
    status, content = caller.ask("GET", path + query, Accept="text/html")
    assert status == 200 and "<script>" in content, f"{path} has the status {status} and the content {content!r}"
    assert caller.response.getheader("Content-Type") == "application/octet-stream", f"media type of {path}"


def test_credential_in_a_url_is_refused_without_tls(caller):
    assert caller.ask("GET", API + "leases?token=a")[0] == 400, "status with a secret in the URL"


@pytest.mark.parametrize("key", ["token", "access_token"])
def test_credential_in_a_url_is_refused_despite_a_certificate_and_is_not_logged(secure, secure_caller, key):
    refused(secure_caller, "GET", f"{API}leases?{key}=leasehold_in_url", 400, "usage", "revoke")
    for path in ("/v1/session/list", "/apis/coordination.k8s.io/v1/leases"):
        secure_caller.get(path)
        secure_caller.get(f"{path}?{key}=leasehold_in_url", 400)
    assert "leasehold_in_url" not in secure.nodes[1].said(), "the log contains a query"


def test_credential_in_plaintext_is_accepted_only_from_the_same_machine(stage, namespace):
    cluster = Cluster(stage, "open", nodes=1, http=True)
    port = cluster.nodes[1].http_address.split(":")[1]
    node = cluster.start(listen_http=f"0.0.0.0:{port}", insecure=True)
    _, secret = new_credential(CommandLine(stage.binary, cluster.endpoints, LEASEHOLD_TLS=""))
    remote, body = Caller(f"{network.ADDRESS}:{port}"), {"name": "remote", "ttl": "15s"}
    for fields in ({"Authorization": f"Bearer {secret}"}, {"X_Consul_Token": secret}):
        refused(remote, "POST", API + "acquire", 400, "tls_required", "revoke", body, **fields)
    assert remote.get(API + "leases")["leases"] == [], "leases after refused requests"
    Caller(node.http_address, credential=secret).post("acquire", **body)


def test_unix_socket_needs_neither_tls_nor_insecure(stage, shared_cluster):
    path = f"{stage.directory}/http.socket"
    processes.start([stage.binary, "gateway", "--endpoints", shared_cluster.endpoints, "--listen-http", f"unix:{path}"])
    caller = Caller("localhost")
    with socket.socket(socket.AF_UNIX) as caller.connection.sock:
        wait_for(lambda: caller.connection.sock.connect_ex(path) == 0, 20, "the gateway")
        caller.get(API + "leases")
