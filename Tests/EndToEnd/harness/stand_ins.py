"""Listeners that are no working nodes."""

import contextlib
import socket
import struct
import threading

from harness import wire
from harness.fault_proxy import response


@contextlib.contextmanager
def closed_port():
    """Yields an address that refuses connections, and that no other program can take."""
    with socket.socket() as reservation:
        reservation.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reservation.getsockname()[1]}"


@contextlib.contextmanager
def dropping_port():
    """Yields an address whose packets the kernel drops, because its queue of connections is full."""
    with socket.create_server(("127.0.0.1", 0), backlog=0) as listener, socket.create_connection(listener.getsockname()):
        yield f"127.0.0.1:{listener.getsockname()[1]}"


@contextlib.contextmanager
def answering(address, answer):
    """Passes the first bytes of each connection to `answer`, sends its result, and closes the connection."""

    def serve(connection):
        with connection, contextlib.suppress(OSError):
            connection.settimeout(10)
            connection.sendall(answer(connection.recv(1 << 16)))
            connection.shutdown(socket.SHUT_WR)
            # Unread bytes would reset the connection, and could discard the answer.
            while connection.recv(1 << 16):
                pass

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    host, port = address.split(":")
    with socket.create_server((host, int(port))) as listener:
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield f"{host}:{listener.getsockname()[1]}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)


def as_later_version(request):
    """The answer of a node that supports only later versions of both protocols."""
    if request.startswith((b"GET ", b"POST ")):
        return response(404, "{}", "Leasehold-API: 2")
    code = next(number for number, name in wire.CONNECTION_ERRORS.items() if name == "protocol_unsupported")
    # The words of an error must come from the client.
    message = b"refused"
    return wire.frame(wire.CONNECTION_ERROR, struct.pack("<HHHH", code, 90, 91, len(message)) + message + bytes(2))
