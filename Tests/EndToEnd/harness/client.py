"""A client of the binary protocol: a single connection, and a client that finds the leader and retries."""

import os
import random
import socket
import ssl

from harness import wire
from harness.timing import boot_time


class Closed(Exception):
    """The node closed the connection."""


class Late(Exception):
    """No answer came in time."""


class ConnectionRefusedByNode(Exception):
    """The node refused the connection, with a reason."""

    def __init__(self, error):
        super().__init__(f"{error['code']}: {error['message']}")
        self.code = error["code"]


def tls_context(folder, protocol="leasehold-client"):
    """The TLS settings of a client with the identity in a certificate folder."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f"{folder}/ca.crt")
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if os.path.exists(f"{folder}/tls.crt"):
        context.load_cert_chain(f"{folder}/tls.crt", f"{folder}/tls.key")
    if protocol:
        context.set_alpn_protocols([protocol])
    return context


def secure(plain, host, identity, protocol="leasehold-client"):
    """Starts TLS on a socket. The identity is a certificate folder, or the result of `tls_context`."""
    context = identity if isinstance(identity, ssl.SSLContext) else tls_context(identity, protocol)
    return context.wrap_socket(plain, server_hostname=host)


class Connection:
    """One connection to one node, without retries.

    With `tls`, a certificate folder, it is encrypted. A `credential` identifies the client. `source` is
    the address of this side.
    """

    def __init__(
        self, address, instance=None, greet=True, timeout=2.0, tls=None, protocol="leasehold-client", credential=None, source=None
    ):
        self.instance = instance or random.getrandbits(63) | 1
        self.received = bytearray()
        self.correlation = 0
        self.sent_at = None
        self.welcome = None
        host, port = address.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout, source and (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = secure(self.socket, host, tls, protocol)
        if greet:
            try:
                self.send(wire.client_hello(self.instance, method=1 if credential else 0, proof=credential or b""))
                self.read_welcome(timeout)
            except BaseException:
                self.close()
                raise

    def send(self, data):
        """Sends bytes. Sets `sent_at` before the first of them."""
        self.sent_at = boot_time()
        try:
            self.socket.sendall(data)
        except OSError as error:
            raise Closed(str(error)) from error

    def receive(self, timeout):
        """Returns the next frame: its kind and body."""
        end = boot_time() + timeout
        while True:
            found = wire.take_frame(self.received)
            if found:
                return found
            left = end - boot_time()
            if left <= 0:
                raise Late()
            self.socket.settimeout(left)
            try:
                data = self.socket.recv(1 << 16)
            except socket.timeout as error:
                raise Late() from error
            except OSError as error:
                raise Closed(str(error)) from error
            if not data:
                raise Closed("closed by the node")
            self.received += data

    def read_welcome(self, timeout):
        kind, body = self.receive(timeout)
        if kind == wire.CONNECTION_ERROR:
            raise ConnectionRefusedByNode(wire.read_connection_error(body))
        if kind != wire.WELCOME:
            raise AssertionError(f"expected a welcome, received a frame of kind {kind}")
        self.welcome = wire.read_welcome(body)

    def next_correlation(self):
        self.correlation += 1
        return self.correlation

    def ask(self, operation, body=b"", timeout=2.0):
        """Sends a request and returns its answer."""
        correlation = self.next_correlation()
        self.send(wire.request(correlation, operation, body, int(timeout * 1000)))
        return self.answer(correlation, timeout)

    def answer(self, correlation, timeout):
        """Returns the answer to a request that was sent."""
        end = boot_time() + timeout
        while True:
            kind, body = self.receive(max(end - boot_time(), 0))
            if kind == wire.ANSWER:
                answer = wire.read_answer(body)
                if answer["correlation"] == correlation:
                    return answer
            elif kind == wire.CONNECTION_ERROR:
                raise ConnectionRefusedByNode(wire.read_connection_error(body))

    def close(self):
        self.socket.close()


class Refused(Exception):
    """The request was refused, and had no effect."""

    def __init__(self, code, answer):
        super().__init__(code)
        self.code, self.answer = code, answer


class UnknownOutcome(Exception):
    """No answer came in time. The request may or may not take effect."""


class Client:
    """Sends requests to the leader, and retries the same request at other nodes until the timeout.

    `sent` is the time before the first byte of the answered attempt, and `replied` the time of its answer.
    With `tls`, a certificate folder, `identity` must be the name in its certificate.
    """

    def __init__(self, addresses, timeout=10.0, attempt=1.0, tls=None, identity=b""):
        self.addresses = list(addresses)
        self.tls, self.identity = tls, identity
        self.timeout, self.attempt = timeout, attempt
        self.instance = random.getrandbits(63) | 1
        self.sequence = 0
        self.newest_seen = 0
        self.connection = None
        self.address = None
        self.sent = self.replied = None
        #: When the first attempt was sent. The request may have taken effect since then.
        self.first_sent = None

    def close(self):
        if self.connection:
            self.connection.close()
            self.connection = None

    def _move(self, address=None):
        self.close()
        if address in self.addresses:
            self.address = address
        else:
            place = self.addresses.index(self.address) + 1 if self.address in self.addresses else 0
            self.address = self.addresses[place % len(self.addresses)]

    def _connect(self):
        if self.connection is None:
            if self.address is None:
                self._move()
            self.connection = Connection(self.address, self.instance, timeout=min(self.attempt, 0.5), tls=self.tls)
            self.newest_seen = max(self.newest_seen, self.connection.welcome["log_time"])

    def ask(self, operation, make_body):
        """Returns the leader's answer. Builds the body only once, for the first attempt."""
        end = boot_time() + self.timeout
        body = None
        handed_on = False
        self.first_sent = None
        while boot_time() < end:
            try:
                self._connect()
                if body is None:
                    body = make_body()
                attempt = self.connection
                correlation = attempt.next_correlation()
                data = wire.request(correlation, operation, body, int(self.timeout * 1000))
                sent = boot_time()
                self.first_sent = self.first_sent or sent
                handed_on = True
                attempt.send(data)
                answer = attempt.answer(correlation, min(self.attempt, max(end - boot_time(), 0.001)))
            except (Closed, Late, ConnectionRefusedByNode, OSError):
                self._move()
                self._pause()
                continue
            self.replied, self.sent = boot_time(), sent
            self.newest_seen = max(self.newest_seen, answer["log_time"])
            if answer["kind"] == "notLeader":
                address = answer["leader"]["address"]
                self._move(address or None)
                if not address:
                    self._pause()
                continue
            if answer["kind"] == "unknown" or wire.code_of(answer) in ("not_ready", "overloaded"):
                self._pause()
                continue
            return answer
        if handed_on:
            raise UnknownOutcome()
        raise Refused("unreachable", None)

    @staticmethod
    def _pause():
        import time

        time.sleep(0.01)

    def _command(self, make):
        self.sequence += 1
        answer = self.ask(wire.COMMAND, make)
        code = wire.code_of(answer)
        if code:
            raise Refused(code, answer)
        return answer

    def acquire(self, name, ttl, holder="end-to-end", value=b""):
        """Acquires a lease. Returns the claim, the token and how long it is valid."""
        answer = self._command(
            lambda: wire.acquire(
                self.instance,
                self.sequence,
                self.newest_seen,
                name.encode(),
                int(ttl * 1e9),
                holder.encode(),
                value,
                identity=self.identity,
            )
        )
        status = answer["status"]
        if status["state"] != "holding":
            raise Refused(status["state"], answer)
        return answer["claim"], status["token"], status["valid_for"]

    def renew(self, claims):
        """Renews claims, given as pairs of ID and name. Returns their statuses."""
        body = wire.renew([(claim, name.encode(), self.identity) for claim, name in claims])
        answer = self.ask(wire.COMMAND, lambda: body)
        code = wire.code_of(answer)
        if code:
            raise Refused(code, answer)
        return answer["statuses"]

    def release(self, claim, name):
        """Releases a claim. Returns why it ended."""
        answer = self._command(
            lambda: wire.release(self.instance, self.sequence, self.newest_seen, claim, name.encode(), self.identity)
        )
        return answer["reason"]

    def update(self, claim, name, value):
        """Changes the value of a claim."""
        self._command(
            lambda: wire.update(self.instance, self.sequence, self.newest_seen, claim, name.encode(), value, self.identity)
        )

    def write_record(self, name, content, version):
        """Replaces a version of the record of a free lease. Returns the new version."""
        answer = self._command(
            lambda: wire.write_record(
                self.instance, self.sequence, self.newest_seen, name.encode(), content, version, self.identity
            )
        )
        return answer["version"]

    def get(self, name):
        """Reads a lease from the leader."""
        answer = self.ask(wire.GET, lambda: wire.get_body(name.encode()))
        code = wire.code_of(answer)
        if code:
            raise Refused(code, answer)
        return answer["lease"]

    def list(self, prefix):
        """Reads all held leases with a prefix. Returns them by name."""
        leases, after = {}, b""
        while True:
            answer = self.ask(wire.LIST, lambda: wire.list_body(prefix.encode(), after))
            code = wire.code_of(answer)
            if code:
                raise Refused(code, answer)
            for lease in answer["leases"]:
                leases[lease["name"]] = lease
            if not answer["more"]:
                return leases
            after = answer["leases"][-1]["name"].encode()
