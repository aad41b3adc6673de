"""Clients of the HTTP interface, and gateways that serve it."""

import contextlib
import http.client
import json
import os
import pathlib
import random
import shutil
import signal
import socket

from harness import processes
from harness.client import tls_context
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.ports import free_base
from harness.timing import wait_for
from harness.tls import create

API = "/leasehold/v1/"


class Caller:
    """An HTTP client with one connection. `tls` is a certificate folder, and `credential` a credential."""

    def __init__(self, address, timeout=30, tls=None, credential=None):
        self.fields = {"Authorization": f"Bearer {credential}"} if credential else {}
        self.response = None
        #: The path below which a proxy serves the interface.
        self.prefix = ""
        if tls:
            self.connection = http.client.HTTPSConnection(address, timeout=timeout, context=tls_context(tls, None))
        else:
            self.connection = http.client.HTTPConnection(address, timeout=timeout)

    def send(self, method, path, body=None, **fields):
        """Sends a request without waiting for its response."""
        headers = self.fields | {name.replace("_", "-"): value for name, value in fields.items()}
        self.connection.request(method, self.prefix + path, None if body is None else json.dumps(body), headers)

    def ask(self, method, path, body=None, **fields):
        """Sends a request. Returns the status and the value of the response."""
        self.send(method, path, body, **fields)
        response = self.response = self.connection.getresponse()
        content = response.read()
        for name, value in (("X-Content-Type-Options", "nosniff"), ("Cache-Control", "no-store"), ("Leasehold-API", "1")):
            assert response.getheader(name) == value, name
        is_json = response.getheader("Content-Type") == "application/json"
        return response.status, json.loads(content) if is_json and content else content.decode()

    def post(self, path, status=200, **body):
        """Sends a request that must have this status, and returns the response."""
        found, value = self.ask("POST", API + path, body)
        assert found == status, f"status of {path} {body} ({value})"
        return value

    def get(self, path, status=200):
        found, value = self.ask("GET", path)
        assert found == status, f"status of {path} ({value})"
        return value


def events_of(lines):
    """The objects in a stream of JSON lines, without its heartbeats."""
    return (json.loads(line) for line in lines if line.strip())


def queue_length(caller, name):
    return caller.get(f"{API}lease/{name}")["waiter_count"]


def exchange(address, data, timeout=5):
    """Sends bytes and returns everything until the connection ends."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), timeout) as connection:
        connection.sendall(data)
        received = b""
        while True:
            part = connection.recv(1 << 16)
            if not part:
                return received
            received += part


def metrics_of(caller):
    """The samples of /metrics, by name with labels."""
    samples = (line.rsplit(" ", 1) for line in caller.get("/metrics").splitlines() if not line.startswith("#"))
    return {name: float(value) for name, value in samples}


def start_gateway(stage, cluster, *flags, port=None, tls=None):
    """Starts a gateway, which survives the nodes. Returns its address and its process. `tls` is a folder that trusts it."""
    address = f"127.0.0.1:{port or free_base() + 1}"
    process = processes.start([stage.binary, "gateway", "--endpoints", cluster.endpoints, "--listen-http", address, *flags])
    wait_for(lambda: reachable(address, tls=tls), 10, "the gateway")
    return address, process


def reachable(address, **options):
    try:
        return Caller(address, **options).get("/livez") == "ok\n"
    except OSError:
        return False


def refused(caller, method, path, status, code, words="", body=None, **fields):
    """Sends a request that must fail with this status and code, and with these words in its message."""
    found, error = caller.ask(method, path, body, **fields)
    assert (found, error.get("error")) == (status, code), f"response to {method} {path} with {fields} ({error})"
    assert words in error["message"], f"the message for {path} does not contain {words!r}: {error['message']}"


class Library:
    """Numbers its requests. `fields` returns the header fields of the next one."""

    def __init__(self, address):
        self.instance, self.sequence = random.getrandbits(63) | 1, 0
        self.known = Caller(address).get(API + "cluster")

    def fields(self, lowest=1):
        self.sequence += 1
        return {
            "Leasehold_Request": f"{self.instance:016x}-{self.sequence}",
            "Leasehold_Lowest_Unanswered": str(lowest),
            "Leasehold_Cluster": self.known["cluster"],
            "Leasehold_Log_Time": self.known["log_time"],
        }


def post(address, path, body, fields, status=200):
    found, value = Caller(address).ask("POST", API + path, body, **fields)
    assert found in (status if isinstance(status, tuple) else [status]), f"{path} {body} got {found}, not {status}: {value}"
    return value


def start_http(stage, nodes=1, **options):
    """Returns a running cluster that serves HTTP."""
    cluster = Cluster(stage, f"http-{len(stage.clusters)}", nodes=nodes, http=True, **options)
    cluster.start()
    return cluster


class SecureCluster(Cluster):
    """A running cluster that serves HTTPS. `hosts` are further names in the certificates of its nodes."""

    def __init__(self, stage, nodes=1, hosts=None, **options):
        self.certificates = f"{stage.directory}/certs"
        #: A certificate folder without an identity.
        self.trust = f"{stage.directory}/trust"
        os.makedirs(self.trust)
        identity, tls = f"{self.certificates}/admin-ana", f"{self.certificates}/node-{{host}}"
        super().__init__(stage, "https", nodes=nodes, identity=identity, http=True, tls=tls, **options)
        create(stage, "certs", "--nodes", self.endpoints, *(["--host", hosts] if hosts else []))
        shutil.copy(f"{self.certificates}/ca.crt", self.trust)
        self.admin = CommandLine(self.binary, self.endpoints, LEASEHOLD_TLS=identity)
        self.start()


def followers(cluster):
    leader = cluster.leader()
    return [node for node in cluster.running if node is not leader]


@contextlib.contextmanager
def paused(*running):
    """Stops processes for the duration of the block."""

    def have_stopped():
        threads = (path for process in running for path in pathlib.Path(f"/proc/{process.pid}/task").glob("*/stat"))
        return all(path.read_text().rsplit(") ", 1)[1][0] == "T" for path in threads)

    processes.signal_all(running, signal.SIGSTOP)
    try:
        # One thread receives the signal. The others run until the kernel has scheduled that one.
        wait_for(have_stopped, 20, "the stop of all threads", interval=0.002)
        yield
    finally:
        processes.signal_all(running, signal.SIGCONT)
