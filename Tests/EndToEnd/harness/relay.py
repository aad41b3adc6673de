"""A TCP relay that simulates a firewall, a load balancer or a long distance."""

import queue
import socket
import threading
import time


def _connect(address):
    if address.startswith("unix:"):
        connection = socket.socket(socket.AF_UNIX)
        connection.connect(address[len("unix:") :])
        return connection
    host, port = address.rsplit(":", 1)
    return socket.create_connection((host, int(port)), timeout=5)


class Relay:
    """Accepts connections at an address and relays each to the next target. Delays both directions by some seconds."""

    def __init__(self, address, targets, delay=0):
        host, port = address.rsplit(":", 1)
        self._targets, self._delay = targets, delay
        self._count = 0
        self._open = set()
        self._lock = threading.Lock()
        self._listener = socket.create_server((host, int(port)))
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        """Closes all connections and refuses new ones. Does nothing the second time."""
        if self._open is None:
            return
        self._listener.shutdown(socket.SHUT_RDWR)
        self._listener.close()
        with self._lock:
            for connection in self._open:
                self._end(connection)
            self._open = None

    @staticmethod
    def _end(connection):
        try:
            connection.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass

    def _accept(self):
        while True:
            try:
                near, _ = self._listener.accept()
            except OSError:
                return
            target = self._targets[self._count % len(self._targets)]
            self._count += 1
            try:
                far = _connect(target)
            except OSError:
                near.close()
                continue
            with self._lock:
                if self._open is None:
                    near.close()
                    far.close()
                    return
                self._open |= {near, far}
            for source, sink in ((near, far), (far, near)):
                threading.Thread(target=self._pump, args=(source, sink), daemon=True).start()

    def _pump(self, source, sink):
        arrived = queue.Queue()
        threading.Thread(target=self._deliver, args=(arrived, source, sink), daemon=True).start()
        data = True
        while data:
            try:
                data = source.recv(65536)
            except OSError:
                data = b""
            arrived.put((time.monotonic() + self._delay, data))

    def _deliver(self, arrived, source, sink):
        while True:
            due, data = arrived.get()
            time.sleep(max(0, due - time.monotonic()))
            try:
                sink.sendall(data)
            except OSError:
                data = b""
            if not data:
                break
        self._end(source)
        self._end(sink)
