"""A proxy between one client and all nodes, which delays, drops, duplicates and resets requests."""

import asyncio
import contextlib
import dataclasses
import math
import random
import re
import socket
import ssl
import struct
import threading
import time

from harness import wire
from harness.timing import wait_for


@dataclasses.dataclass(frozen=True)
class Request:
    """A request of HTTP or of the native protocol."""

    time: float
    node: int
    data: bytes

    def mentions(self, text):
        return text.encode() in self.data

    def is_command(self, name):
        """Whether it is a command of `wire.COMMAND_KINDS`."""
        if self.data.startswith(b"POST "):
            return self.data.split()[1].partition(b"?")[0].removesuffix(b"-batch").endswith(f"/{name}".encode())
        # The operation follows the correlation ID and the timeout. A command begins with its format and its kind.
        starts = tuple(bytes([wire.COMMAND, version, wire.COMMAND_KINDS[name]]) for version in (1, 2))
        return self.data[wire.HEADER_BYTES + 12 :].startswith(starts)


@dataclasses.dataclass(frozen=True)
class Connection:
    """A connection that the proxy has accepted."""

    time: float
    node: int


@dataclasses.dataclass(frozen=True)
class Fault:
    """What happens to a request. A fault of the response also affects what follows it on the connection."""

    #: Seconds by which the request arrives late, or an event that it waits for. It arrives even if the client has left.
    delay: float | threading.Event = 0
    drops: bool = False
    #: Seconds after which the request arrives a second time.
    duplicates_after: float | None = None
    response_delay: float = 0
    #: Seconds between the bytes of the response.
    trickle: float = 0
    resets_at_response: bool = False
    #: Bytes that the client gets instead of the response.
    substitute: bytes | None = None
    #: Bytes with which the proxy answers by itself. The node gets nothing, and the connection stays usable.
    answer: bytes | None = None


NO_FAULT = Fault()
DROP = Fault(drops=True)
DROP_RESPONSE = Fault(response_delay=math.inf)
RESET_AT_RESPONSE = Fault(resets_at_response=True)


def response(status, body, *fields, connection="close"):
    """The bytes of an HTTP response."""
    head = [f"HTTP/1.1 {status} X", f"Content-Length: {len(body)}", f"Connection: {connection}", *fields]
    return "\r\n".join([*head, "", body]).encode()


class FaultProxy:
    """Listens at `host`, with the port of each node.

    `rule` is called with each request, on the proxy's thread, and returns its fault or None. If the cluster has TLS, the proxy
    shows clients the certificate of each node, and shows the nodes that of the cluster's administrator.
    """

    def __init__(self, host, cluster, is_native):
        self.host, self.is_native = host, is_native
        self.rule = lambda request: None
        #: For HTTP: bytes of the nodes, and as many bytes that the client sees and sends instead.
        self.replacement = (b"", b"")
        self.requests = []
        self.connections = []
        self._targets = {id: node.client_address if is_native else node.http_address for id, node in cluster.nodes.items()}
        self.addresses = [f"{host}:{target.split(':')[1]}" for target in self._targets.values()]
        self._cluster = cluster
        self._silent_nodes, self._is_resetting = frozenset(), False
        self._client_writers, self._tasks = set(), set()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        self._servers = [self._run(self._listen(node, address)) for node, address in zip(self._targets, self.addresses)]

    def silence(self, *nodes):
        """Holds back all bytes from and to these nodes, or all nodes, until `heal`."""
        self._silent_nodes = frozenset(nodes or self._targets)

    def reset(self):
        """Resets all connections once."""
        self._run(self._reset_connections())

    def refuse(self):
        """Resets all connections, and each new one until `heal`."""
        self._is_resetting = True
        self.reset()

    def reconnect(self):
        """Ends `silence` and `refuse`."""
        self._silent_nodes, self._is_resetting = frozenset(), False

    def heal(self):
        """Ends all faults of future requests."""
        self.reconnect()
        self.rule = lambda request: None

    def once(self, text, fault, then=None):
        """Applies a fault to the next request that contains the text, and `then` to all later requests.

        Returns an event that is set by that request.
        """
        applied = threading.Event()

        def rule(request):
            if applied.is_set():
                return then
            if request.mentions(text):
                applied.set()
                return fault
            return None

        self.rule = rule
        return applied

    def drop_retries(self, text, fault):
        """Applies a fault to the next request that contains the text, and drops all later ones that do."""
        faults = iter([fault])
        self.rule = lambda request: next(faults, DROP) if request.mentions(text) else None

    @contextlib.contextmanager
    def holding_requests(self, command):
        """Delays a kind of command until the end of the block. Yields a function that waits until the client has sent one."""
        count, end = len(self.requests), threading.Event()
        self.rule = lambda request: Fault(delay=end) if request.is_command(command) else None
        yield lambda: wait_for(lambda: any(sent.is_command(command) for sent in self.requests[count:]), 30, f"the {command}")
        end.set()

    def node_in_use(self, text):
        """The node that got the latest request with the text."""
        return next(request.node for request in reversed(self.requests) if request.mentions(text))

    def close(self):
        self._run(self._close())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    def _run(self, coroutine):
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result(30)

    def _spawn(self, coroutine):
        task = self._loop.create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def _listen(self, node, address):
        def accept(reader, writer):
            self._spawn(self._serve(node, reader, writer))

        tls = self._tls_context(ssl.PROTOCOL_TLS_SERVER, self._cluster.nodes[node].tls_folder)
        return await asyncio.start_server(accept, *address.split(":"), backlog=4096, ssl=tls)

    def _tls_context(self, side, folder):
        if not self._cluster.identity:
            return None
        context = ssl.SSLContext(side)
        context.load_verify_locations(f"{folder}/ca.crt")
        context.load_cert_chain(f"{folder}/tls.crt", f"{folder}/tls.key")
        context.set_alpn_protocols(["leasehold-client" if self.is_native else "http/1.1"])
        return context

    async def _connect(self, target):
        return await asyncio.open_connection(
            *target.split(":"), ssl=self._tls_context(ssl.PROTOCOL_TLS_CLIENT, self._cluster.identity)
        )

    async def _close(self):
        for server in self._servers:
            server.close()
        await self._reset_connections()
        while self._tasks:
            for task in self._tasks:
                task.cancel()
            await asyncio.sleep(0)
        # Transports close their sockets in the next turn.
        await asyncio.sleep(0)

    async def _reset_connections(self):
        for writer in self._client_writers:
            _reset(writer)

    async def _serve(self, node, client_reader, client_writer):
        self.connections.append(Connection(time.monotonic(), node))
        if self._is_resetting:
            return _reset(client_writer)
        self._client_writers.add(client_writer)
        try:
            with contextlib.suppress(OSError):
                node_reader, node_writer = await self._connect(self._targets[node])
                with contextlib.closing(node_writer):
                    faults = []
                    self._spawn(self._pass_responses(node, node_reader, client_writer, faults))
                    await self._pass_requests(node, client_reader, client_writer, node_writer, faults)
        finally:
            self._client_writers.discard(client_writer)
            _reset(client_writer)

    async def _pass_requests(self, node, reader, client_writer, writer, faults):
        with contextlib.suppress(OSError, asyncio.IncompleteReadError):
            while True:
                data = await (_read_frame(reader) if self.is_native else _read_http_request(reader))
                data, fault = data.replace(*reversed(self.replacement)), NO_FAULT
                if not self.is_native or data[9] in (wire.REQUEST, wire.FORWARDABLE_REQUEST):
                    self.requests.append(Request(time.monotonic(), node, data))
                    fault = self.rule(self.requests[-1]) or NO_FAULT
                client_writer.write(fault.answer or b"")
                if fault.drops or fault.answer:
                    continue
                await _wait(fault.delay)
                await self._wait_while_silent(node)
                if fault is not NO_FAULT:
                    faults.append(fault)
                writer.write(data)
                if fault.duplicates_after is not None:
                    self._spawn(self._duplicate(data, writer, fault.duplicates_after))
        await self._wait_while_silent(node)
        # A node would discard a request whose connection closes with it.
        await asyncio.sleep(0.5)

    async def _duplicate(self, data, writer, delay):
        await asyncio.sleep(delay)
        if self.is_native:
            return writer.is_closing() or writer.write(data)
        with contextlib.suppress(OSError):
            reader, writer = await self._connect(random.choice(list(self._targets.values())))
            with contextlib.closing(writer):
                writer.write(data)
                await reader.read(1)

    async def _pass_responses(self, node, reader, writer, faults):
        with contextlib.suppress(OSError, asyncio.IncompleteReadError), contextlib.closing(writer):
            while data := await (_read_frame(reader) if self.is_native else reader.read(1 << 16)):
                fault = faults.pop(0) if faults else NO_FAULT
                await _wait(fault.response_delay)
                await self._wait_while_silent(node)
                if fault.resets_at_response:
                    return _reset(writer)
                if fault.substitute is not None:
                    return writer.write(fault.substitute)
                data = self._advertise_proxy(data) if self.is_native else data.replace(*self.replacement)
                for part in [data[index : index + 1] for index in range(len(data))] if fault.trickle else [data]:
                    writer.write(part)
                    await writer.drain()
                    await _wait(fault.trickle)

    def _advertise_proxy(self, frame):
        """Replaces the addresses of nodes in a frame, so that a client cannot bypass the proxy."""
        body = frame[wire.HEADER_BYTES :]
        for target, address in zip(self._targets.values(), self.addresses):
            assert len(target) == len(address)
            body = body.replace(target.encode(), address.encode())
        return frame if frame.endswith(body) else wire.frame(frame[9], body)

    async def _wait_while_silent(self, node):
        while node in self._silent_nodes:
            await asyncio.sleep(0.05)


async def _wait(delay):
    if isinstance(delay, threading.Event):
        while not delay.is_set():
            await asyncio.sleep(0.02)
    elif delay:
        await asyncio.sleep(delay)


def _reset(writer):
    # A closed TLS transport has no socket.
    with contextlib.suppress(OSError, AttributeError):
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    writer.transport.abort()


async def _read_frame(reader):
    length = await reader.readexactly(4)
    return length + await reader.readexactly(int.from_bytes(length, "little") - 4)


async def _read_http_request(reader):
    head = await reader.readuntil(b"\r\n\r\n")
    if re.search(rb"(?i)\r\ntransfer-encoding: *chunked", head):
        return head + await reader.readuntil(b"0\r\n\r\n")
    length = re.search(rb"(?i)\r\ncontent-length: *(\d+)", head)
    return head + await reader.readexactly(int(length[1]) if length else 0)
