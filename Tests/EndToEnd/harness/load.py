"""Load from many connections, each with one request in flight, in one thread."""

import random
import selectors
import socket
import struct

from harness import wire
from harness.timing import Timeout, boot_time


class Worker:
    """A connection that acquires and releases one lease repeatedly."""

    def __init__(self, address, number):
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), 5)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.instance = random.getrandbits(63) | 1
        self.name = b"load/%05d" % number
        self.received = bytearray()
        self.sequence = self.log_time = 0
        self.claim = None
        self.socket.sendall(wire.client_hello(self.instance))

    def send(self):
        """Sends the next request: an acquire, or the release of the held claim."""
        self.sequence += 1
        if self.claim is None:
            body = wire.acquire(self.instance, self.sequence, self.log_time, self.name, 60 * 10**9)
        else:
            body = wire.release(self.instance, self.sequence, self.log_time, self.claim, self.name)
        self.socket.sendall(wire.request(self.sequence, wire.COMMAND, body))

    def take(self):
        """Handles received answers, and sends the next request after each. Returns their number."""
        self.received += self.socket.recv(1 << 16)
        answers = 0
        while True:
            found = wire.take_frame(self.received)
            if not found:
                return answers
            kind, body = found
            if kind == wire.WELCOME:
                self.log_time = wire.read_welcome(body)["log_time"]
                self.send()
            elif kind == wire.ANSWER:
                answers += 1
                outcome = body[16:20]
                # The kind of the answer, no optional fields, then the kind of the outcome: 1 is acquired, 3 is released.
                if outcome == b"\x01\0\0\x01":
                    self.claim = struct.unpack_from("<Q", body, 20)[0]
                elif outcome == b"\x01\0\0\x03":
                    self.claim = None
                else:
                    answer = wire.read_answer(body)
                    # A leader that gets too little processor time is replaced.
                    kind = Timeout if answer["kind"] == "notLeader" else AssertionError
                    raise kind(f"unexpected answer to the load: {answer}")
                self.send()


def run(address, connections, seconds, at_least=0):
    """Keeps all connections busy for some seconds and `at_least` answers. Returns the number of answers and the time."""
    workers = [Worker(address, number) for number in range(connections)]
    selector = selectors.DefaultSelector()
    for worker in workers:
        selector.register(worker.socket, selectors.EVENT_READ, worker)
    began, answers = boot_time(), 0
    while boot_time() < began + seconds or answers < at_least:
        for key, _ in selector.select(0.5):
            answers += key.data.take()
    took = boot_time() - began
    for worker in workers:
        worker.socket.close()
    selector.close()
    assert answers > 0, "the load received no answer"
    return answers, took
