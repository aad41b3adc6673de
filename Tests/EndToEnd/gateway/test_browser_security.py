"""What a real browser does with foreign pages and with certificates."""

import contextlib
import http.server
import os
import shutil
import threading

import pytest

from harness import processes
from harness.gateway import API, SecureCluster
from harness.tls import create

pytestmark = pytest.mark.nightly

#: Sends a request from a page. The result is the status, 0 if the page may not read it, or "blocked".
FETCH = """([url, options]) => fetch(url, options).then(response => response.status, () => 'blocked')"""


class EmptyPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(b"<title>Another site</title>")

    def log_message(self, *_):
        pass


@pytest.fixture
def other_site():
    """Serves an empty page, and yields its port."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), EmptyPage) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


@pytest.mark.parametrize("host", ["evil.example", "127.0.0.1"])
def test_page_of_another_origin_can_neither_acquire_nor_read(browser, other_site, address, caller, host):
    """On loopback, a browser needs no login."""
    page, port = browser.new_page(), other_site
    page.goto(f"http://{host}:{port}/")
    # Without CORS, the browser sends the request and only hides the response.
    body = '{"name": "csrf", "ttl": "15s"}'
    with page.expect_response(f"**{API}acquire") as sent:
        page.evaluate(FETCH, [f"http://{address}{API}acquire", {"method": "POST", "mode": "no-cors", "body": body}])
    assert sent.value.status == 403, f"status of a POST from {host}:{port}"
    assert page.evaluate(FETCH, [f"http://{address}{API}leases", {}]) == "blocked", f"a read from {host}:{port}"
    assert caller.get(API + "lease/csrf")["holders"] == [], "holders after requests of foreign pages"


def test_rebound_name_gets_421(browser, address):
    page = browser.new_page()
    rebound = address.replace("127.0.0.1", "evil.example")
    assert page.goto(f"http://{rebound}{API}leases").status == 421, "status after DNS rebinding"


def run(*command):
    status, _, error = processes.run(list(command), 20)
    assert status == 0, f"exit status of {command[0]} ({error})"


def browser_home(stage, name, folder, identity):
    """Creates a home directory in which Chromium trusts the CA in `folder`, and has the certificate `identity`."""
    home = f"{stage.directory}/{name}"
    database, bundle = f"sql:{home}/.pki/nssdb", f"{home}/identity.p12"
    os.makedirs(database.removeprefix("sql:"))
    run("certutil", "-d", database, "-N", "--empty-password")
    run("certutil", "-d", database, "-A", "-t", "C,,", "-n", "cluster", "-i", f"{folder}/ca.crt")
    run(
        "openssl",
        "pkcs12",
        "-export",
        "-in",
        f"{identity}/tls.crt",
        "-inkey",
        f"{identity}/tls.key",
        "-passout",
        "pass:a",
        "-out",
        bundle,
    )
    run("pk12util", "-d", database, "-i", bundle, "-W", "a")
    return home


def outcome(page, url):
    """The status of a navigation, the browser's error code, or "dialog" if the browser waits for a person."""
    from playwright.sync_api import Error
    from playwright.sync_api import TimeoutError as NavigationTimeout

    try:
        return page.goto(url, timeout=10_000).status
    except NavigationTimeout:
        return "dialog"
    except Error as error:
        return next((word for word in error.message.split() if word.startswith("net::")), error.message)


@pytest.fixture(scope="module")
def secure(module_stage):
    assert shutil.which("certutil"), "certutil is missing: install libnss3-tools"
    return SecureCluster(module_stage, hosts="leases.example")


@pytest.mark.parametrize(
    "certificate, host, expected",
    [
        pytest.param("unrelated", "leases.example", 200, id="certificate_of_another_ca_is_not_offered"),
        pytest.param("matching", "leases.example", "dialog", id="certificate_of_the_cluster_is_offered"),
        pytest.param("unrelated", "unlisted.example", "net::ERR_CERT_COMMON_NAME_INVALID", id="unlisted_name_is_refused"),
    ],
)
def test_browser_checks_both_certificates(stage, secure, launch_browser, certificate, host, expected):
    folder = secure.certificates if certificate == "matching" else create(stage, "other")
    home = browser_home(stage, certificate, secure.certificates, f"{folder}/admin-ana")
    port = secure.nodes[1].http_address.split(":")[1]
    with contextlib.closing(launch_browser(env=os.environ | {"HOME": home})) as browser:
        found = outcome(browser.new_page(), f"https://{host}:{port}/")
    assert found == expected, f"outcome at {host} with the {certificate} certificate"
