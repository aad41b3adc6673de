"""Clients send a renewal on many connections, so that a node reads them first, and then flood these connections."""

import contextlib
import json
import os
import pathlib
import selectors
import socket
import ssl
import threading
import time

import pytest

from harness import processes, wire
from harness.access import new_credential, set_rules
from harness.client import Connection, secure, tls_context
from harness.paths import PROGRAMS
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(180)]

#: A round of so many connections takes twice as long as a renewal may wait.
CONNECTIONS = 500
#: Announces a TLS record of 16 KiB.
RECORD_HEADER = bytes([23, 3, 3, 64, 0])
RULES = "client/app hold app/\nclient/tenant hold tenant/\nclient/reader* read app/\n"


def http_request(line, body="", credential=None):
    authorization = f"Authorization: Bearer {credential}\r\n" if credential else ""
    fields = f"Host: localhost\r\n{authorization}Content-Type: application/json\r\nContent-Length: {len(body)}\r\n"
    return f"{line} HTTP/1.1\r\n{fields}\r\n{body}".encode()


class Lab:
    """One node with slow reads, and connections that repeat a message as soon as it is answered."""

    def __init__(self, stage, port):
        self._is_http = port == "http"
        self._switch = pathlib.Path(stage.directory, "slow")
        library = f"{stage.directory}/delay-reads.so"
        status, _, error = processes.run(["clang", "-shared", "-fPIC", "-o", library, PROGRAMS / "delay-reads.c"], 60)
        assert status == 0, error
        self.cluster = SecureCluster(stage, nodes=1, http=True)
        self.node = self.cluster.start(before=["env", f"LD_PRELOAD={library}", f"DELAY_READS={self._switch}"])
        set_rules(stage, self.cluster.admin, RULES)
        self._selector = selectors.DefaultSelector()
        #: The connections that send a TLS record byte by byte.
        self._unfinished = []
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._repeat)

    def _connect(self, context):
        if not self._is_http:
            return Connection(self.node.client_address, tls=context, timeout=30).socket
        host, port = self.node.http_address.split(":")
        return secure(socket.create_connection((host, int(port)), 30), host, context)

    def _context(self, folder):
        return tls_context(folder, None) if self._is_http else tls_context(folder)

    def add(self, name, count, repeats, credential=None):
        """Opens connections of client/NAME, and renews once on each. They will repeat "renewals", "pings" or "fragments"."""
        folder = self.cluster.client_identity(name)
        claim = "c1"
        lease = f"{name}/{time.monotonic_ns()}"
        if not name.startswith("reader"):
            claim = self.cluster.line(folder).value(None, "acquire", lease, "--ttl", "1h")["claim"]
        if self._is_http:
            renewal = http_request("POST /leasehold/v1/renew", json.dumps({"name": lease, "claim": claim}), credential)
            ping = http_request("GET /livez")
        else:
            renewal = wire.request(1, wire.COMMAND, wire.renew([(int(claim[1:]), b"", f"client/{name}".encode())]))
            ping = wire.ping(2)
        context = self._context(self.cluster.certs if credential else folder)
        for _ in range(count):
            connection = self._connect(context)
            connection.sendall(renewal)
            if repeats == "fragments":
                connection.recv(1 << 16)
                os.write(connection.fileno(), RECORD_HEADER)
                self._unfinished.append(connection)
                continue
            connection.setblocking(False)
            self._selector.register(connection, selectors.EVENT_READ, renewal if repeats == "renewals" else ping)

    def _repeat(self):
        while not self._is_over.is_set():
            self._send_fragments()
            for key, _ in self._selector.select(0.1):
                try:
                    if not key.fileobj.recv(1 << 16):
                        raise ConnectionResetError
                    key.fileobj.send(key.data)
                except ssl.SSLWantReadError:
                    continue
                except OSError:
                    self._selector.unregister(key.fileobj)
                    key.fileobj.close()

    def _send_fragments(self):
        for connection in self._unfinished:
            with contextlib.suppress(OSError):
                os.write(connection.fileno(), b"x")
        if self._unfinished:
            time.sleep(0.05)

    def flood(self):
        self._switch.touch()
        self._thread.start()

    def await_overload(self):
        wait_for(lambda: "for the renewals" in self.node.said(), 60, "the problem overloaded")

    def status(self):
        return " ".join(self.cluster.admin.run("status", "--timeout", "20s")[1].split())

    def is_refused(self, name):
        """Whether one attempt to acquire on the client port is refused. That port also obeys the load of the HTTP port."""
        connection = Connection(self.node.client_address, tls=self.cluster.client_identity(name), timeout=30)
        lease = f"{name}/{connection.instance}".encode()
        command = wire.acquire(
            connection.instance, 1, connection.welcome["log_time"], lease, 60 * 10**9, identity=f"client/{name}".encode()
        )
        code = wire.code_of(connection.ask(wire.COMMAND, command, 30))
        connection.close()
        assert code in (None, "overloaded")
        return code == "overloaded"

    def acquire_over_http(self, name):
        """Returns the response."""
        with self._connect(self._context(self.cluster.client_identity(name))) as connection:
            connection.sendall(http_request("POST /leasehold/v1/acquire", json.dumps({"name": f"{name}/http", "ttl": "60s"})))
            return connection.recv(1 << 16).decode()

    def close(self):
        self._is_over.set()
        self._switch.unlink(missing_ok=True)
        if self._thread.is_alive():
            self._thread.join()
        for key in self._selector.get_map().values():
            key.fileobj.close()
        for connection in self._unfinished:
            connection.close()
        self._selector.close()


@pytest.fixture(params=["client", "http"])
def lab(stage, request):
    lab = Lab(stage, request.param)
    yield lab
    lab.close()


def test_identities_without_the_right_to_hold_have_no_claim_refused(lab):
    lab.add("app", 10, "renewals")
    for number in range(3):
        lab.add(f"reader{number}", CONNECTIONS // 2, "renewals")
    lab.flood()
    for _ in range(5):
        time.sleep(1)
        assert not lab.is_refused("app")


def test_tenant_that_floods_is_named_and_shuts_out_only_itself_until_it_is_blocked(lab):
    lab.add("app", 50, "renewals")
    lab.add("tenant", CONNECTIONS, "pings")
    lab.flood()
    lab.await_overload()
    assert lab.is_refused("tenant")
    assert not lab.is_refused("app")
    assert "refuses new claims of client/tenant" in lab.status()

    lab.cluster.admin.value(None, "rule", "block", "client/tenant")

    def has_ended():
        assert not lab.is_refused("app")
        return "for the renewals" not in lab.status()

    wait_for(has_ended, 45, "the end of the overload", interval=0.5)


@pytest.mark.parametrize("lab", ["http"], indirect=True)
def test_all_credentials_of_a_tenant_count_as_one_sender(lab):
    lab.add("app", 50, "renewals")
    for _ in range(4):
        _, secret = new_credential(lab.cluster.admin, "client/tenant")
        lab.add("tenant", CONNECTIONS // 3, "renewals", secret)
    lab.flood()
    lab.await_overload()
    assert lab.acquire_over_http("app").startswith("HTTP/1.1 200")
    assert "Retry-After: 4\r\n" in lab.acquire_over_http("tenant")


def test_flood_does_not_switch_off_the_protection_in_a_real_overload(lab):
    lab.add("app", CONNECTIONS, "renewals")
    lab.add("tenant", CONNECTIONS * 5 // 4, "renewals")
    lab.flood()
    lab.await_overload()
    assert lab.is_refused("app")


def test_fragments_of_tls_records_count_for_their_sender(lab):
    lab.add("app", CONNECTIONS, "renewals")
    lab.add("tenant", CONNECTIONS, "fragments")
    lab.flood()
    lab.await_overload()
    assert lab.is_refused("app")
    assert lab.is_refused("tenant")
