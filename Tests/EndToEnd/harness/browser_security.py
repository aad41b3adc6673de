"""What a real browser does with hostile text, foreign pages and certificates. These checks are part of `live-page`."""

import contextlib
import http.server
import os
import shutil
import threading

from harness import processes
from harness.cluster import Cluster
from harness.gateway import API, Caller
from harness.ports import free_base
from harness.timing import say
from harness.tls import create

#: The browser resolves all names below `.example` to this machine, as after DNS rebinding.
ARGUMENTS = ["--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP *.example 127.0.0.1"]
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


@contextlib.contextmanager
def other_site():
    """Serves an empty page, and yields its port."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", free_base() + 1), EmptyPage) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()


def foreign_pages(address, page):
    """On loopback, a browser needs no login. Pages of other origins still change nothing and read nothing."""
    with other_site() as port:
        for host in ("evil.example", "127.0.0.1"):
            page.goto(f"http://{host}:{port}/")
            # Without CORS, the browser sends the request and only hides the response.
            with page.expect_response(f"**{API}acquire") as sent:
                page.evaluate(
                    FETCH, [f"http://{address}{API}acquire", {"method": "POST", "mode": "no-cors", "body": '{"name":"csrf"}'}]
                )
            assert sent.value.status == 403, f"status of a POST from {host}:{port}"
            assert page.evaluate(FETCH, [f"http://{address}{API}leases", {}]) == "blocked", f"a read from {host}:{port}"
    assert Caller(address).get(API + "leases/csrf")["holders"] == [], "holders after requests of foreign pages"
    rebound = address.replace("127.0.0.1", "evil.example")
    assert page.goto(f"http://{rebound}{API}leases").status == 421, "status after DNS rebinding"
    say("pages of another host or port could neither acquire nor read, and a rebound name got 421")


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


def certificates(stage, launch):
    """A browser offers no certificate of another CA, and refuses a name that the node's certificate lacks."""
    assert shutil.which("certutil"), "certutil is missing: install libnss3-tools"
    folder, other = create(stage, "own", "--nodes", "1", "--host", "leases.example"), create(stage, "other", "--nodes", "1")
    cluster = Cluster(stage, "named", nodes=1, identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-1")
    port = cluster.start().http_address.split(":")[1]
    # The second browser shows that this check detects a dialog.
    for name, identity, outcomes in (
        ("unrelated", other, {"leases.example": 200, "unlisted.example": "net::ERR_CERT_COMMON_NAME_INVALID"}),
        ("matching", folder, {"leases.example": "dialog"}),
    ):
        home = browser_home(stage, name, folder, f"{identity}/admin-ana")
        with contextlib.closing(launch(env=os.environ | {"HOME": home})) as browser:
            for host, expected in outcomes.items():
                found = outcome(browser.new_page(), f"https://{host}:{port}/")
                assert found == expected, f"outcome at {host} with the {name} certificate"
    say("the browser asked only for a certificate of the cluster's CA, and refused a name that the certificate lacks")
