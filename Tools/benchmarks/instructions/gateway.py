"""Counts the instructions of a real `leasehold gateway`, in front of a cluster of one node."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import time

import callgrind

CONNECTIONS = 64
ROUNDS = 8
#: Under callgrind, on a busy machine.
TIMEOUT_SECONDS = 120

# Each client is a generator. It yields the method, path and body of a request, and receives the JSON of the response.


def acquire(number):
    for attempt in range(1_000):
        yield "POST", "/leasehold/v1/acquire", {"name": f"bench/{number}/{attempt}", "ttl": "600s", "holder": f"w{number}"}


def renew(number):
    name = f"bench/renewed/{number}"
    lease = yield "POST", "/leasehold/v1/acquire", {"name": name, "ttl": "600s", "holder": f"w{number}"}
    while True:
        yield "POST", "/leasehold/v1/renew", {"name": name, "claim": lease["claim"]}


def kubernetes_put(number):
    leases, name = "/apis/coordination.k8s.io/v1/namespaces/nodes/leases", f"node-{number}"
    spec = {"holderIdentity": name, "leaseDurationSeconds": 600, "acquireTime": "2026-12-25T18:00:00.000000Z"}
    lease = yield "POST", leases, {"kind": "Lease", "metadata": {"name": name}, "spec": spec | {"leaseTransitions": 0}}
    for microsecond in range(1_000):
        lease["spec"]["renewTime"] = f"2026-12-25T18:00:01.{microsecond:06}Z"
        lease = yield "PUT", f"{leases}/{name}", lease


def consul_lock(number):
    session = yield "PUT", "/v1/session/create", {"TTL": "600s"}
    for attempt in range(1_000):
        is_locked = yield "PUT", f"/v1/kv/bench/{number}/{attempt}?acquire={session['ID']}", number
        if is_locked is not True:
            raise RuntimeError("a Consul lock has failed")


class Connection:
    def __init__(self, port, client):
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS)
        self.input = self.socket.makefile("rb")
        self.client, self.request = client, next(client)

    def send(self):
        method, path, value = self.request
        body = json.dumps(value, separators=(",", ":"))
        fields = "Host: 127.0.0.1\r\nUser-Agent: benchmark\r\nAccept: application/json\r\nContent-Type: application/json"
        self.socket.sendall(f"{method} {path} HTTP/1.1\r\n{fields}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    def receive(self):
        status = int(self.input.readline().split()[1])
        fields = dict(line.split(b": ", 1) for line in iter(self.input.readline, b"\r\n"))
        body = self.input.read(int(fields[b"Content-Length"]))
        if status not in (200, 201):
            raise RuntimeError(f"{self.request[1]} has failed with {status}: {body.decode()}")
        self.request = self.client.send(json.loads(body))


def measure(program, client, folder):
    """Returns the path of a profile, and the number of requests in it."""
    node, peer, http = _free_ports(3)
    serve = ["serve", "--nodes", f"127.0.0.1:{node}", "--data", folder / "data"]
    serve += ["--listen-http", "off", "--listen-peer", f"127.0.0.1:{peer}"]
    profiler = [*callgrind.COMMAND, f"--callgrind-out-file={folder}/profile"]
    gateway = ["gateway", "--endpoints", f"127.0.0.1:{node}", "--listen-http", f"127.0.0.1:{http}", "--timeout", "60s"]
    with _running([program, *serve], folder / "node.log"), _running([*profiler, program, *gateway], folder / "log") as process:
        subprocess.run([program, "init", "--endpoints", f"127.0.0.1:{node}"], check=True, stdout=subprocess.DEVNULL)
        _await_port(http, process)
        connections = [Connection(http, client(number)) for number in range(CONNECTIONS)]
        # The clients prepare their leases, and the buffers reach their sizes.
        for _ in range(3):
            _run_round(process, connections)
        _control(process, "zero")
        for _ in range(ROUNDS):
            _run_round(process, connections)
        _control(process, "dump")
    return folder / "profile.1", CONNECTIONS * ROUNDS


def _run_round(process, connections):
    """The gateway is stopped while the requests are sent, so that it always finds all of them in one turn."""
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)
    for connection in connections:
        connection.send()
    process.send_signal(signal.SIGCONT)
    for connection in connections:
        connection.receive()


def _control(process, command):
    subprocess.run(["vgdb", f"--pid={process.pid}", command], check=True, capture_output=True, timeout=TIMEOUT_SECONDS)


@contextlib.contextmanager
def _running(command, log):
    environment = {name: value for name, value in os.environ.items() if not name.startswith("LEASEHOLD_")}
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output, env=environment) as process:
        try:
            yield process
        finally:
            process.send_signal(signal.SIGCONT)
            process.terminate()


def _free_ports(count):
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def _await_port(port, process):
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while time.monotonic() < deadline and process.poll() is None:
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.1", port)):
            return
        time.sleep(0.1)
    raise RuntimeError("the gateway has not started")
