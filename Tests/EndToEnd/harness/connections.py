"""Connections that speak the protocols by hand, to misbehave or to reach a limit."""

import contextlib
import select
import socket
import ssl
import threading

from harness import processes, wire
from harness.client import Connection

WATCHES_PER_NODE = 20_000
WATCHES_PER_CONNECTION = 1_000


def ask_together(connection, requests, kind=wire.REQUEST):
    """Sends pairs of operation and body in one write. Returns the error codes of their answers, in the same order."""
    numbers = [connection.next_correlation() for _ in requests]
    connection.send(b"".join(wire.request(number, *request, kind=kind) for number, request in zip(numbers, requests)))
    codes = {}
    while len(codes) < len(numbers):
        found, body = connection.receive(10)
        assert found != wire.CONNECTION_ERROR, f"the node has closed the connection: {body!r}"
        if found == wire.ANSWER:
            answer = wire.read_answer(body)
            codes[answer["correlation"]] = wire.code_of(answer)
    return [codes[number] for number in numbers]


def is_readable(plain, seconds=0):
    """Whether a socket has data or has ended. Unlike `select`, this also works for descriptors above 1,023."""
    poll = select.poll()
    poll.register(plain, select.POLLIN)
    return bool(poll.poll(seconds * 1000))


def is_connected(process, address):
    """Whether a process has a TCP connection to an address."""
    status, output, error = processes.run(["ss", "-Htnp", "state", "established", "dst", address], 30)
    assert status == 0, error
    return f"pid={process.pid}," in output


class Impostor:
    """A TLS server with any identity. Records what its clients send."""

    def __init__(self, identity, address="127.0.0.1:0", protocol="leasehold-client"):
        host, port = address.split(":")
        self._listener = socket.create_server((host, int(port)))
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(f"{identity}/tls.crt", f"{identity}/tls.key")
        self._context.set_alpn_protocols([protocol])
        self.address = f"{host}:{self._listener.getsockname()[1]}"
        self.received = b""
        self.connections = 0

    def __enter__(self):
        threading.Thread(target=self._serve, daemon=True).start()
        return self

    def __exit__(self, *_):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()

    def _serve(self):
        while True:
            try:
                plain, _ = self._listener.accept()
            except OSError:
                return
            self.connections += 1
            # A client that rejects the certificate may reset the connection.
            with contextlib.suppress(OSError), self._context.wrap_socket(plain, server_side=True) as client:
                self.received += client.recv(100)


MINUTE = 60 * 10**9


def greet(node, identity, sender, **fields):
    """Connects to a peer port, as the node with the status `sender`. Returns the connection and the first frame."""
    fields.setdefault("address", sender["peer_address"])
    connection = Connection(node.peer_address, tls=identity, protocol="leasehold-peer", greet=False, timeout=10)
    connection.send(wire.peer_hello(sender["id"], node.id, bytes.fromhex(sender["cluster"]), sender["incarnation"], **fields))
    return connection, connection.receive(5)
