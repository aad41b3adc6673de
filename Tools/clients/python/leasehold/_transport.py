"""Sends attempts over non-blocking connections. Only the thread of the runtime calls it."""

from __future__ import annotations

import collections
import errno
import functools
import math
import os
import random
import select
import socket
import ssl
from typing import Any, Callable, NamedTuple

from . import _identity_files, _system
from ._core.addresses import Address, AddressBook, Origin
from ._core.errors import LeaseholdError, http_port_error, silence_error, tls_advice, wrong_port_error
from ._core.http import Endpoint, ResponseParser
from ._core.messages import Attempt, Lookup, Response
from ._core.requests import LANE_WIDTH

#: The most idle connections of one pool. Enough for both lanes of a client.
_MAX_IDLE_CONNECTIONS = 2 * LANE_WIDTH
#: OpenSSL's X509_V_ERR_HOSTNAME_MISMATCH and X509_V_ERR_IP_ADDRESS_MISMATCH.
_NAME_MISMATCH_CODES = (62, 64)
#: OpenSSL's codes for a certificate that is not yet valid, or has expired.
_VALIDITY_CODES = (9, 10)
#: After how many seconds an idle connection is closed, before a node, a proxy or a firewall drops it.
_IDLE_TIMEOUT = 30.0
#: For how many seconds one address family can connect alone, before the other is tried beside it (RFC 8305).
_FALLBACK_DELAY = 0.25
#: The most reads from one connection before the others and the timers have their turn.
_READS_PER_TURN = 16
#: The least seconds between two warnings about the same credential file or certificate folder.
_FILE_WARNING_INTERVAL = 60.0

#: How OpenSSL reports a server without TLS. A node answers the handshake with the alert "insufficient security".
_PLAINTEXT_REASONS = (
    "TLSV1_ALERT_INSUFFICIENT_SECURITY",
    "WRONG_VERSION_NUMBER",
    "UNKNOWN_PROTOCOL",
    "RECORD_LAYER_FAILURE",
)
_SOCKET_FAILURES = {
    errno.EHOSTUNREACH: "cannot be reached through the network",
    errno.ENETUNREACH: "cannot be reached through the network",
    errno.EMFILE: "was not tried, because this process has too many open files",
    errno.ENFILE: "was not tried, because this machine has too many open files",
    errno.EADDRNOTAVAIL: "was not tried, because this machine has no free port or address for it",
}


class IdentityFiles(NamedTuple):
    """The files that identify a client."""

    tls_folder: str | None
    credential_file: str | None


class _IdentityReader:
    """Reads credentials and certificates. While a file is unusable, it returns the last good content (rule 20).

    All clients of a process share it, as they share their connections. Only one thread at a time reads a path.
    """

    def __init__(self, warn: Callable[[str], None]) -> None:
        self._warn = warn
        self._credentials: dict[str, str] = {}
        self._contexts: dict[str, ssl.SSLContext] = {}
        self._folders_with_certificate: set[str] = set()
        self._next_warning_at: dict[str, float] = {}

    def read_credential(self, path: str) -> str:
        try:
            self._credentials[path] = _identity_files.read_credential(path)
        except LeaseholdError as error:
            if path not in self._credentials:
                raise
            self._warn_of_unusable(path, "credential", error)
        return self._credentials[path]

    def load_context(self, folder: str) -> ssl.SSLContext:
        # A certificate that has disappeared is being replaced. Without it, the nodes would refuse the client.
        has_certificate = folder in self._folders_with_certificate or os.path.exists(os.path.join(folder, "tls.crt"))
        try:
            self._contexts[folder] = _identity_files.load_context(folder, has_certificate)
            if has_certificate:
                self._folders_with_certificate.add(folder)
        except LeaseholdError as error:
            if folder not in self._contexts:
                raise
            self._warn_of_unusable(folder, "certificates", error)
        return self._contexts[folder]

    def _warn_of_unusable(self, path: str, what: str, error: LeaseholdError) -> None:
        now = _system.now()
        if now >= self._next_warning_at.get(path, now):
            self._next_warning_at[path] = now + _FILE_WARNING_INTERVAL
            self._warn(f"the client keeps using the last good {what}: {error.message}")


class _Exchange:
    """An attempt on its way."""

    def __init__(
        self,
        attempt: Attempt,
        endpoint: Endpoint,
        pool: int,
        identity_files: IdentityFiles,
        on_end: Callable[[Attempt, Response | LeaseholdError], None],
    ) -> None:
        self.attempt, self.endpoint, self.identity_files, self.on_end = attempt, endpoint, identity_files, on_end
        self.pool = pool
        security = (endpoint.is_encrypted, identity_files.tls_folder)
        #: Exchanges with the same key can use the same connections.
        self.key = (endpoint.host, endpoint.port, security, pool, attempt.address)
        self.output = b""
        self.parser = ResponseParser(accepts_stream=attempt.receiver is not None)
        #: The addresses that are not dialed yet, and when the next one is due.
        self.addresses: list[Address] = []
        self.next_dial_at = math.inf
        #: The connections that race each other. The first that connects becomes `connection`.
        self.dials: list[_Connection] = []
        self.is_refused = False
        self.context: ssl.SSLContext | None = None
        #: The name that the certificate must have. OpenSSL compares a last dot like any other character.
        self.server_name = endpoint.host.removesuffix(".")
        self.connection: _Connection | None = None


class _Connection:
    def __init__(self, stream: socket.socket, address: Address, exchange: _Exchange) -> None:
        self.stream, self.key = stream, exchange.key
        self.address = address
        self.exchange: _Exchange | None = exchange
        self.expires_at = math.inf
        self.is_established = False
        self.wants_write = True


class Transport:
    """The connections of a process. Name lookups and reads of files can block, and run on other threads."""

    def __init__(self, wake: Callable[[], None], warn: Callable[[str], None], file_readers: _system.ThreadPool) -> None:
        self._wake = wake
        self._file_readers = file_readers
        self._identity_reader = _IdentityReader(warn)
        self._exchanges: dict[Attempt, _Exchange] = {}
        self._connections: dict[_Connection, None] = {}
        self._idle: dict[Any, list[_Connection]] = {}
        #: The exchanges that wait for each lookup. A lookup that hangs therefore costs one thread.
        self._lookups: dict[Any, dict[_Exchange, Callable[[_Exchange, Any], None]]] = {}
        self._finished_lookups: collections.deque[tuple[Any, Any]] = collections.deque()
        self._address_books: dict[Any, AddressBook] = collections.defaultdict(lambda: AddressBook(random.Random()))
        #: The last addresses of each host. With them, a lease outlives a failure of the name server.
        self._known_addresses: dict[Any, list[Address]] = {}
        self._default_context: ssl.SSLContext | None = None

    @property
    def next_timer(self) -> float:
        """When `handle_events` must close an idle connection, or dial another address."""
        expirations = [connection.expires_at for idle in self._idle.values() for connection in idle]
        return min([math.inf, *expirations, *(exchange.next_dial_at for exchange in self._exchanges.values())])

    def send(
        self,
        attempt: Attempt,
        endpoint: Endpoint,
        pool: int,
        identity_files: IdentityFiles,
        on_end: Callable[[Attempt, Response | LeaseholdError], None],
    ) -> None:
        """Begins an attempt. Calls `on_end` once unless it is aborted, and before that with each part of a stream."""
        exchange = self._exchanges[attempt] = _Exchange(attempt, endpoint, pool, identity_files, on_end)
        path = identity_files.credential_file
        if isinstance(attempt, Lookup):
            self._find_addresses(exchange, None)
        elif path is None:
            self._find_connection(exchange, None)
        elif endpoint.is_private:
            read = functools.partial(self._identity_reader.read_credential, path)
            self._look_up(("credential", path), read, exchange, self._find_connection)
        else:
            message = f"the credential was not sent to {endpoint}, where others could read it"
            self._end(exchange, LeaseholdError("tls_required", f"{message}; {tls_advice(endpoint.is_url)}"))

    def abort(self, attempt: Attempt) -> None:
        """Ends an attempt without a result."""
        exchange = self._exchanges.pop(attempt, None)
        if exchange is None:
            return
        for waiting in self._lookups.values():
            waiting.pop(exchange, None)
        self._stop_dialing(exchange)
        if exchange.connection:
            self._close(exchange.connection)

    def close(self) -> None:
        """Closes all connections. The transport cannot be used afterwards."""
        for connection in self._connections:
            connection.stream.close()

    def wait(self, wake_stream: socket.socket, seconds: float | None) -> set[int]:
        """Waits until a connection or the stream is ready. Returns the ready descriptors."""
        wanted = {
            connection.stream.fileno(): connection.wants_write
            for connection in self._connections
            if not (connection.exchange and connection.exchange.attempt.is_paused)
        }
        wanted[wake_stream.fileno()] = False
        if not hasattr(select, "poll"):
            writers = [number for number, wants_write in wanted.items() if wants_write]
            readers = [number for number, wants_write in wanted.items() if not wants_write]
            return {number for ready in select.select(readers, writers, writers, seconds) for number in ready}
        # Unlike epoll, poll keeps no state in the kernel that a forked process would share.
        poll = select.poll()
        for number, wants_write in wanted.items():
            poll.register(number, select.POLLOUT if wants_write else select.POLLIN)
        return {number for number, _ in poll.poll(None if seconds is None else math.ceil(seconds * 1000))}

    def handle_events(self, ready: set[int]) -> None:
        """Continues the ready connections, and the attempts whose lookup has finished."""
        now = _system.now()
        for connection in list(self._connections):
            is_ready = connection.stream.fileno() in ready
            if connection.exchange is None:
                # An idle connection is ready when its peer has closed it.
                if is_ready or now >= connection.expires_at:
                    self._close(connection)
            elif is_ready:
                self._advance(connection, connection.exchange)
        for exchange in [exchange for exchange in self._exchanges.values() if now >= exchange.next_dial_at]:
            self._dial(exchange)
        while self._finished_lookups:
            key, value = self._finished_lookups.popleft()
            for exchange, then in self._lookups.pop(key).items():
                if isinstance(value, LeaseholdError):
                    self._end(exchange, LeaseholdError(value.code, value.message, value.details))
                else:
                    then(exchange, value)

    # Connecting

    def _look_up(
        self, key: Any, function: Callable[[], Any], exchange: _Exchange, then: Callable[[_Exchange, Any], None]
    ) -> None:
        is_running = key in self._lookups
        self._lookups.setdefault(key, {})[exchange] = then
        if is_running:
            return
        value: Any = LeaseholdError("unreachable", f"the connection to {exchange.endpoint} could not be prepared")

        def compute() -> None:
            nonlocal value
            try:
                value = function()
            except LeaseholdError as error:
                value = error

        def report() -> None:
            self._finished_lookups.append((key, value))
            self._wake()

        def run() -> None:
            try:
                compute()
            finally:
                report()

        if key[0] != "host":
            if not self._file_readers.call(compute, then=report):
                run()
        elif not _system.start_thread(run):
            # A name server can be silent for long, and this thread must report losses on time.
            message = f"the host name of {exchange.endpoint} was not resolved, because no thread can be started"
            value = self._known_addresses.get(key) or LeaseholdError("unreachable", message)
            report()

    def _find_connection(self, exchange: _Exchange, credential: str | None) -> None:
        exchange.output = exchange.output or exchange.endpoint.encode(exchange.attempt, credential)
        endpoint, idle = exchange.endpoint, self._idle.get(exchange.key)
        if exchange.attempt.needs_new_connection:
            self._move_on(exchange)
            while idle:
                self._close(idle[0])
        if idle:
            exchange.connection = connection = idle.pop()
            connection.exchange = exchange
            self._advance(connection, exchange)
        elif endpoint.is_encrypted:
            folder = exchange.identity_files.tls_folder
            reader = self._identity_reader
            load = self._load_default_context if folder is None else functools.partial(reader.load_context, folder)
            self._look_up(("tls", folder), load, exchange, self._find_addresses)
        else:
            self._find_addresses(exchange, None)

    def _load_default_context(self) -> ssl.SSLContext:
        self._default_context = self._default_context or _identity_files.create_context()
        return self._default_context

    def _find_addresses(self, exchange: _Exchange, context: ssl.SSLContext | None) -> None:
        exchange.context, endpoint = context, exchange.endpoint
        key = ("host", endpoint.host, endpoint.port)
        if exchange.attempt.address:
            self._handle_addresses(exchange, [exchange.attempt.address])
        elif endpoint.is_numeric:
            family = socket.AF_INET6 if ":" in endpoint.host else socket.AF_INET
            self._handle_addresses(exchange, [Address(family, (endpoint.host, endpoint.port))])
        elif key in self._lookups and key in self._known_addresses:
            # The lookup for an earlier attempt may hang.
            self._handle_addresses(exchange, self._known_addresses[key])
        else:
            self._look_up(key, functools.partial(self._resolve, endpoint, key), exchange, self._handle_addresses)

    def _resolve(self, endpoint: Endpoint, key: Any) -> list[Address]:
        try:
            found = socket.getaddrinfo(endpoint.host, endpoint.port, type=socket.SOCK_STREAM)
            self._known_addresses[key] = [Address(family, target) for family, _, _, _, target in found]
        except OSError:
            if key not in self._known_addresses:
                message = f"the name of {endpoint} does not resolve"
                raise LeaseholdError("unreachable", message, {"cause": "unresolved"}) from None
        return self._known_addresses[key]

    def _handle_addresses(self, exchange: _Exchange, addresses: list[Address]) -> None:
        if isinstance(exchange.attempt, Lookup):
            exchange.attempt.addresses = list(dict.fromkeys(addresses))
            return self._end(exchange, Response(200, {}, b""))
        if exchange.attempt.address:
            exchange.addresses = addresses
        else:
            book = self._address_book(exchange.endpoint)
            book.update(addresses)
            exchange.addresses = book.choose(exchange.pool)
        self._dial(exchange)

    def _address_book(self, endpoint: Endpoint) -> AddressBook:
        return self._address_books[endpoint.host, endpoint.port]

    def _move_on(self, exchange: _Exchange) -> None:
        is_survey = isinstance(exchange.attempt, Lookup) or exchange.attempt.address
        if not is_survey:
            self._address_book(exchange.endpoint).move_on(exchange.pool)

    def _dial(self, exchange: _Exchange) -> None:
        address = exchange.addresses.pop(0)
        exchange.next_dial_at = _system.now() + _FALLBACK_DELAY if exchange.addresses else math.inf
        connection = None
        try:
            stream = socket.socket(address.family, socket.SOCK_STREAM)
            connection = _Connection(stream, address, exchange)
            self._connections[connection] = None
            exchange.dials.append(connection)
            stream.setblocking(False)
            stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            code = stream.connect_ex(address.target)
            if code not in (0, errno.EINPROGRESS, errno.EWOULDBLOCK):
                raise OSError(code, "connect")
        except OSError as failure:
            self._handle_failure(exchange, connection, failure)

    def _finish_dial(self, connection: _Connection, exchange: _Exchange) -> None:
        code = connection.stream.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)
        if code:
            raise OSError(code, "connect")
        exchange.dials.remove(connection)
        exchange.connection = connection
        self._stop_dialing(exchange)
        if exchange.context:
            connection.stream = exchange.context.wrap_socket(
                connection.stream, server_hostname=exchange.server_name, do_handshake_on_connect=False
            )

    def _stop_dialing(self, exchange: _Exchange) -> None:
        exchange.addresses = []
        exchange.next_dial_at = math.inf
        while exchange.dials:
            self._close(exchange.dials.pop())

    # Sending and receiving

    def _advance(self, connection: _Connection, exchange: _Exchange) -> None:
        try:
            if not connection.is_established:
                self._establish(connection, exchange)
            if exchange.output:
                return self._write(connection, exchange)
            connection.wants_write = False
            for _ in range(_READS_PER_TURN):
                # One read takes a whole TLS record, so nothing stays in a buffer that `poll` cannot see.
                data = connection.stream.recv(1 << 16)
                try:
                    response = exchange.parser.feed(data)
                except ValueError:
                    what = "does not answer with HTTP; check the port" if data else "closed the connection"
                    details = {"cause": "proxy"} if data else None
                    return self._end(exchange, LeaseholdError("unreachable", f"{exchange.endpoint} {what}", details))
                if response is not None and response.is_partial:
                    return exchange.on_end(exchange.attempt, response)
                if response is not None:
                    return self._end(exchange, response)
        except ssl.SSLWantReadError:
            connection.wants_write = False
        except ssl.SSLWantWriteError:
            connection.wants_write = True
        except BlockingIOError:
            pass
        except OSError as failure:
            self._handle_failure(exchange, connection, failure)

    def _establish(self, connection: _Connection, exchange: _Exchange) -> None:
        if connection in exchange.dials:
            self._finish_dial(connection, exchange)
        if exchange.context:
            connection.stream.do_handshake()  # type: ignore[attr-defined]
        connection.is_established = True

    def _write(self, connection: _Connection, exchange: _Exchange) -> None:
        if exchange.attempt.is_aborted:
            return self.abort(exchange.attempt)
        exchange.attempt.is_sent = connection.wants_write = True
        # A program may have restored the default action of SIGPIPE. TLS sockets take no flags.
        flags = 0 if exchange.endpoint.is_encrypted else getattr(socket, "MSG_NOSIGNAL", 0)
        exchange.output = exchange.output[connection.stream.send(exchange.output, flags) :]
        connection.wants_write = bool(exchange.output)

    def _handle_failure(self, exchange: _Exchange, connection: _Connection | None, failure: OSError) -> None:
        if connection in exchange.dials:
            exchange.dials.remove(connection)
            self._close(connection)
        is_mismatch = isinstance(failure, ssl.SSLCertVerificationError) and failure.verify_code in _NAME_MISMATCH_CODES
        if connection and is_mismatch and exchange.server_name != exchange.endpoint.host:
            # The name in the certificate may have the last dot too.
            self._close(connection)
            exchange.server_name = exchange.endpoint.host
            exchange.connection = None
            exchange.addresses = [connection.address]
        exchange.is_refused |= isinstance(failure, ConnectionRefusedError)
        if exchange.addresses:
            return self._dial(exchange)
        if exchange.dials:
            return
        if exchange.is_refused and exchange.connection is None:
            # A refusal says more than the error of a family that this machine cannot use.
            failure = ConnectionRefusedError()
        is_handshake = exchange.connection is not None and not exchange.connection.is_established
        endpoint, attempt = exchange.endpoint, exchange.attempt
        error = _describe(failure, endpoint, is_handshake)
        may_be_mistake = not endpoint.is_default and not attempt.address and "Leasehold-Cluster" not in attempt.fields
        if endpoint.as_written and may_be_mistake and isinstance(failure, ConnectionRefusedError):
            return self._probe_written_port(exchange, endpoint.as_written, error)
        self._end(exchange, error)

    def _probe_written_port(self, refused: _Exchange, endpoint: Endpoint, error: LeaseholdError) -> None:
        """Ends an attempt with `error`, unless the port that the user wrote is an HTTP port (rule 19)."""

        def on_end(attempt: Attempt, outcome: Response | LeaseholdError) -> None:
            is_http_port = isinstance(outcome, Response) and outcome.fields.get("leasehold-api") == "1"
            refused.on_end(attempt, http_port_error(str(endpoint)) if is_http_port else error)

        self._move_on(refused)
        self.abort(refused.attempt)
        probe = _Exchange(refused.attempt, endpoint, refused.pool, refused.identity_files, on_end)
        self._exchanges[refused.attempt] = probe
        probe.output = endpoint.encode(Attempt(0, "GET", "", {}, None, 0), None)
        probe.parser = ResponseParser(accepts_stream=False)
        self._find_connection(probe, None)

    def _end(self, exchange: _Exchange, outcome: Response | LeaseholdError) -> None:
        del self._exchanges[exchange.attempt]
        is_suitable = isinstance(outcome, Response) and _suits_client(exchange.attempt, outcome)
        if not is_suitable:
            self._move_on(exchange)
        connection = exchange.connection
        if connection:
            exchange.attempt.origin = Origin(connection.address, self._address_book(exchange.endpoint).addresses)
            idle = self._idle.setdefault(connection.key, [])
            is_reusable = is_suitable and exchange.parser.is_reusable and not exchange.attempt.address
            if is_reusable and len(idle) < _MAX_IDLE_CONNECTIONS:
                connection.exchange, connection.wants_write = None, False
                connection.expires_at = _system.now() + _IDLE_TIMEOUT
                idle.append(connection)
            else:
                self._close(connection)
        exchange.on_end(exchange.attempt, outcome)

    def _close(self, connection: _Connection) -> None:
        del self._connections[connection]
        if connection.exchange is None:
            self._idle[connection.key].remove(connection)
        connection.exchange = None
        try:
            # A forked process has a copy of the descriptor, which would keep the connection open.
            connection.stream.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass
        connection.stream.close()


def _suits_client(attempt: Attempt, response: Response) -> bool:
    """Whether a node of the client's cluster accepts the connection. One without a leader does, and will have one soon.

    Otherwise, a new connection may have a newer certificate, or reach another server behind a load balancer.
    """
    own, reported = attempt.fields.get("Leasehold-Cluster"), response.fields.get("leasehold-cluster")
    is_other_cluster = bool(own and reported and own != reported)
    return "leasehold-api" in response.fields and response.status != 401 and not is_other_cluster


def _describe(failure: OSError, endpoint: Endpoint, is_handshake: bool) -> LeaseholdError:
    """Converts an error of the system or of OpenSSL."""
    if isinstance(failure, ssl.SSLCertVerificationError):
        if failure.verify_code in _NAME_MISMATCH_CODES:
            advice = "use a name that it contains, or add this one with `leasehold cert renew --host`"
            return LeaseholdError("untrusted_node", f"the certificate of {endpoint} is for another host; {advice}")
        if failure.verify_code in _VALIDITY_CODES:
            message = f"the certificate of {endpoint} has expired or is not yet valid"
            advice = "check the clock of this machine, or run leasehold cert renew for the node"
            return LeaseholdError("untrusted_node", f"{message}; {advice}")
        message = f"the certificate of {endpoint} is not trusted: {failure.verify_message}"
        return LeaseholdError("untrusted_node", f"{message}; check ca.crt in the directory of LEASEHOLD_TLS or `tls`")
    if isinstance(failure, ssl.SSLError):
        reason = str(getattr(failure, "reason", ""))
        if reason in _PLAINTEXT_REASONS:
            advice = ("use http://, and " if endpoint.is_url else "") + "leave out LEASEHOLD_TLS and `tls`"
            message = f"the nodes at {endpoint} do not use TLS; {advice}, or enable TLS there"
            return LeaseholdError("tls_not_enabled", message)
        # Older versions of Python have no name for this reason.
        if "no application protocol" in str(failure):
            return wrong_port_error(str(endpoint))
        if "ALERT" in reason and ("CERTIFICATE" in reason or "UNKNOWN_CA" in reason):
            return LeaseholdError("unauthenticated", f"{endpoint} refuses the certificate of this client; check `tls`")
    if isinstance(failure, ConnectionRefusedError):
        message = f"connection refused at {endpoint}"
        if endpoint.is_default:
            return LeaseholdError("unreachable", f"{message}, a default endpoint", {"cause": "not_listening"})
        advice = "check that the node runs, and HOST[:PORT[:HTTP_PORT]] of its endpoint"
        return LeaseholdError("unreachable", f"{message}; {advice}", {"cause": "refused"})
    if isinstance(failure, TimeoutError):
        return silence_error(str(endpoint))
    # The number of a TLS error is no errno.
    what = _SOCKET_FAILURES.get(0 if isinstance(failure, ssl.SSLError) else failure.errno or 0, "closed the connection")
    if is_handshake:
        what += " during the TLS handshake; check that it uses TLS"
    return LeaseholdError("unreachable", f"{endpoint} {what}")
