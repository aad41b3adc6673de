"""The attacks of attacks/test_victims.py. They run in a process of their own, until SIGTERM.

    attackers.py TARGET NAME…

TARGET is a `Target` as JSON. Prints a line when the attacks begin, and at the end what each has sent and received.

The attackers share the processors with the nodes. So they build their bytes only once where they can, and pause after each
batch.
"""

import asyncio
import collections
import contextlib
import itertools
import json
import random
import signal
import socket
import ssl
import struct
import sys
from typing import NamedTuple

from harness import wire
from harness.certificates import slow_certificate
from harness.client import tls_context

SECOND = 10**9
#: Strangers use several addresses, and so several shares of a node. No victim uses one of these.
STRANGER_SOURCES, CLIENT_SOURCE = [f"127.0.9.{host}" for host in range(1, 9)], "127.0.10.1"
PROTOCOLS = {"client": "leasehold-client", "peer": "leasehold-peer", "http": "http/1.1"}
#: A lease of the tenant with many holders, and how many it has.
CROWD, CROWD_SIZE = b"tenant/crowd", 19_990
#: Comparing this text as Unicode takes quadratic time.
MARKS = "\u0301" * 8_000 + "\u0316" * 8_000
LEASES = "/apis/coordination.k8s.io/v1/namespaces/tenant/leases"
#: How many connections flood the routes, and how many others are open meanwhile.
BUSY_CONNECTIONS, IDLE_CONNECTIONS = 400, 3_600


class Target(NamedTuple):
    """The cluster, and what the tenant has prepared in it."""

    #: For each node, the addresses of its ports by the keys of `PROTOCOLS`. The leader comes first.
    nodes: list
    #: The folder of the cluster's certificates, and an identity of another CA.
    certs: str
    foreign: str
    #: A holder, and a waiter for its lease whose budget concerns a service with many lock-delays.
    transfer: list
    #: Claims on `CROWD`.
    claims: list
    #: The result of `all_routes`.
    routes: list


class Session:
    """What a client needs to encode commands for one connection."""

    def __init__(self, identity, instance, log_time):
        self.identity, self.instance, self.log_time = identity, instance, log_time
        self.sequence = 0

    def command(self, encode, *fields, **options):
        """Encodes a command with a new sequence number, so that it is no retry."""
        self.sequence += 1
        return encode(self.instance, self.sequence, self.log_time, *fields, identity=self.identity, **options)


class Attacker:
    """Opens the connections of one attack, and counts."""

    def __init__(self, target, name):
        self.target, self.identity = target, name and f"client/{name}".encode()
        self.folder = f"{target.certs}/client-{name}" if name else target.certs
        self.counts, self.tasks = collections.Counter(), []
        #: The results of the first request on each connection to a client port.
        self.answers = set()
        self.has_watches = False
        #: The attack begins when this many connections are established.
        self.needed_connections = 1
        #: With thousands at once, this process would finish none before the node gives up on it.
        self.handshakes = asyncio.Semaphore(256)
        self.sources = itertools.cycle([CLIENT_SOURCE] if name else STRANGER_SOURCES)

    @property
    def has_begun(self):
        return self.counts["established"] >= self.needed_connections

    def context(self, port):
        return tls_context(self.folder, PROTOCOLS[port])

    def flood(self, port, batches, count, pause=0.1, nodes=slice(None), context=None, reads=True):
        """Keeps `count` connections to a port of each node. Each sends batches, with a pause in seconds after each.

        `batches` returns an iterable of bytes for a `Session`, which strangers and HTTP clients do not have. After its
        end, the connection waits until the node closes it. `context` is False for no TLS.
        """
        context = self.context(port) if context is None else context
        greets = bool(self.identity) and port == "client"
        for node in self.target.nodes[nodes]:
            for _ in range(count):
                self.tasks.append(self._repeat(node[port], next(self.sources), context, greets, batches, pause, reads))

    async def _repeat(self, address, source, context, greets, batches, pause, reads):
        host, port = address.split(":")
        while True:
            await asyncio.sleep(random.uniform(0, 2 * pause))
            with contextlib.suppress(OSError, EOFError), socket.socket() as plain:
                plain.setblocking(False)
                # A reset leaves no closed socket behind, which would use up the ports.
                plain.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                if not reads:
                    plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2_048)
                plain.bind((source, 0))
                async with self.handshakes if context else contextlib.nullcontext():
                    await asyncio.get_running_loop().sock_connect(plain, (host, int(port)))
                    self.counts["connections"] += 1
                    reader, writer = await asyncio.open_connection(
                        sock=plain, ssl=context or None, server_hostname=host if context else None
                    )
                try:
                    session = await self._greet(reader, writer) if greets else None
                    self.counts["established"] += 1
                    await self._exchange(reader, writer, batches(session), pause, reads, greets)
                finally:
                    writer.transport.abort()
                    # The transport forgets the socket in the next turn of the loop.
                    await asyncio.sleep(0)

    async def _greet(self, reader, writer):
        instance = random.getrandbits(63) | 1
        writer.write(wire.client_hello(instance))
        kind, body = await read_frame(reader)
        if kind != wire.WELCOME:
            raise EOFError
        return Session(self.identity, instance, wire.read_welcome(body)["log_time"])

    async def _read(self, reader, writer, is_native):
        """Discards all input. Acknowledges events, because a node sends no more of them otherwise."""
        with contextlib.suppress(OSError, EOFError):
            if is_native:
                kind, body = await read_frame(reader)
                self.answers.add((wire.code_of(wire.read_answer(body)) or "done") if kind == wire.ANSWER else "closed")
            received, pushed = bytearray(), 0
            while data := await reader.read(1 << 18):
                self.counts["received"] += len(data)
                if is_native and self.has_watches:
                    received += data
                    # Shorter pushes report progress, and do not count.
                    frames = iter(lambda: wire.take_frame(received), None)
                    pushed += sum(wire.HEADER_BYTES + len(body) for kind, body in frames if kind == wire.PUSH and len(body) > 48)
                    writer.write(wire.frame(wire.PUSH_ACKNOWLEDGEMENT, struct.pack("<Q", pushed)))

    async def _exchange(self, reader, writer, batches, pause, reads, is_native):
        reading = asyncio.create_task(self._read(reader, writer, is_native) if reads else asyncio.Event().wait())
        try:
            for batch in batches:
                if batch is None or reading.done():
                    return
                writer.write(batch)
                self.counts["sent"] += len(batch)
                await writer.drain()
                await asyncio.sleep(pause)
            await reading
        finally:
            reading.cancel()


async def read_frame(reader):
    """Returns the kind and the body of the next frame."""
    header = await reader.readexactly(wire.HEADER_BYTES)
    return header[9], await reader.readexactly(int.from_bytes(header[:4], "little") - wire.HEADER_BYTES)


def once(*batches):
    """Sends these batches on each connection. None closes it."""
    return lambda _: batches


def repeatedly(batch):
    return lambda _: itertools.repeat(batch)


def commands(count, encode, kind=wire.REQUEST):
    """Sends batches of new commands. `encode` returns one for a session."""
    return lambda session: (
        b"".join(wire.request(1, wire.COMMAND, encode(session), kind=kind) for _ in range(count)) for _ in itertools.count()
    )


def http(method, path, body=b""):
    return f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


def body_with_marks():
    return json.dumps({MARKS: 1} | {f"k{number}": 1 for number in range(16)}, ensure_ascii=False).encode()


# Every caller


def all_routes(description):
    """The method, path and body of a valid request for each route. Those of the JSON API come from its OpenAPI description."""
    name, found = "tenant/routes", []
    claim = {"name": name, "claim": "c1"}
    prefixes = {"prefix": name, "jobs": name}
    values = claim | prefixes | {"to": "c2", "claims": [claim], "request": "0" * 15 + "1-1", "ttl": "15s"}
    for path, methods in description["paths"].items():
        for method, operation in methods.items():
            keys = [each["name"] for each in operation["parameters"] if each.get("required") or each.get("name") in prefixes]
            query = "&".join(f"{key}={values.get(key, 1)}" for key in keys)
            body = ""
            if method == "post":
                reference = operation["requestBody"]["content"]["application/json"]["schema"]["$ref"]
                required = description["components"]["schemas"][reference.rpartition("/")[2]].get("required")
                # The description does not require keys that have an alternative, such as `value` and `ttl`.
                required = [*claim, "value"] if path.endswith("/update") else required or claim
                required = ["name", "ttl"] if path.endswith("/acquire") else required
                body = json.dumps({key: values.get(key, "1") for key in required})
            found.append((method.upper(), f"{path}?{query}".removesuffix("?"), body))
    lease = json.dumps({"metadata": {"name": "a"}, "spec": {"holderIdentity": "a", "leaseDurationSeconds": 1}})
    update = json.dumps(json.loads(lease) | {"metadata": {"name": "a", "resourceVersion": "1"}})
    session = "00000000-0000-0000-0000-000000000001"
    kubernetes = ["/version", "/api", "/apis", "/apis/coordination.k8s.io/v1", "/openapi/v3", LEASES, LEASES + "?watch=true"]
    consul = ["agent/self", "status/leader", "session/list", f"session/info/{session}"]
    found += [("GET", path, "") for path in kubernetes + [f"/v1/{path}" for path in consul]]
    found += [("POST", LEASES, lease), ("PUT", LEASES + "/a", update), ("GET", LEASES + "/a", ""), ("DELETE", LEASES + "/a", "")]
    found += [("PUT", f"/v1/session/{path}", '{"TTL": "1s"}') for path in ("create", f"renew/{session}", f"destroy/{session}")]
    return found + [(method, f"/v1/kv/{name}", "") for method in ("PUT", "GET", "DELETE")]


def routes(attacker):
    """Each HTTP route for a second, on hundreds of connections at once, while thousands of others are open."""
    clock, requests = asyncio.get_running_loop().time, []
    for method, path, body in attacker.target.routes:
        # A stream occupies its connection.
        if "watch" in path:
            attacker.flood("http", repeatedly(http(method, path)), 100, pause=1, nodes=slice(1))
        else:
            requests.append(http(method, path, body.encode()) * 5)

    def batches(_):
        while True:
            yield requests[int(clock()) % len(requests)] if attacker.has_begun else b""

    attacker.flood("http", batches, BUSY_CONNECTIONS, pause=1, nodes=slice(1))
    attacker.flood("http", once(), IDLE_CONNECTIONS, pause=5, nodes=slice(1))
    attacker.needed_connections = BUSY_CONNECTIONS + IDLE_CONNECTIONS


# Strangers


def expensive_certificates(attacker):
    """Chains of few and of many certificates that take long to decode."""
    foreign, slow = attacker.target.foreign, slow_certificate()
    with open(f"{foreign}/tls.crt", encoding="utf-8") as file:
        own = file.read()
    for count in (1, 4):
        with open(f"{foreign}/chain", "w", encoding="utf-8") as file:
            file.write(own + slow * count)
        context = attacker.context("client")
        context.set_alpn_protocols(PROTOCOLS.values())
        context.set_ciphers("DEFAULT:@SECLEVEL=0")
        context.load_cert_chain(f"{foreign}/chain", f"{foreign}/tls.key")
        for port in PROTOCOLS:
            attacker.flood(port, once(b"?", None), 2, context=context)


def handshakes(attacker):
    """The same hello again and again, with the key exchange that costs a node the most."""
    for port in PROTOCOLS:
        context, hello = attacker.context(port), ssl.MemoryBIO()
        context.set_ecdh_curve("secp521r1")
        with contextlib.suppress(ssl.SSLWantReadError):
            context.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
        attacker.flood(port, once(hello.read(), None), 100, pause=0.4, context=False)


def silent_sockets(attacker):
    """More connections than a port has slots for handshakes."""
    for port, count in (("client", 1_100), ("peer", 150), ("http", 1_100)):
        attacker.flood(port, once(), count, pause=2, context=False)


def large_frames(attacker):
    """A first frame of the largest size, without its last byte."""
    frame = wire.frame(wire.CLIENT_HELLO, bytes(wire.FRAME_BYTES_MAX - wire.HEADER_BYTES), checksum=0)
    attacker.flood("client", once(frame[:-1]), 300, pause=2, nodes=slice(1))


def combining_marks(attacker):
    """HTTP bodies whose keys take long to normalize."""
    attacker.flood("http", repeatedly(http("POST", LEASES, body_with_marks())), 8)


# A client without rights


def extensions(attacker):
    """Releases, cancels and renewals, which every client may send, with the largest extension."""
    padding, frames = bytes(65_535), []

    def batches(session):
        # All connections send the bytes of the first one. Their checksums take long in Python.
        if not frames:
            for command in (
                session.command(wire.release, 1),
                session.command(wire.cancel, (1, 1), b"a"),
                wire.renew([(1, b"a", attacker.identity)]),
            ):
                extended = command[:2] + struct.pack("<H", len(padding)) + command[4:] + padding
                frames.append(wire.request(1, wire.COMMAND, extended) * 5)
        return itertools.cycle(frames)

    attacker.flood("client", batches, 40, nodes=slice(1))


def audited_names(attacker):
    """Denied reads of long names, whose control characters grow sixfold in JSON."""
    attacker.flood("client", repeatedly(wire.request(1, wire.GET, wire.get_body(b"\1" * 65_535))), 4)


def unread_output(attacker):
    """Many connections ask for the status, and never read."""
    attacker.flood("client", once(*[wire.request(1, wire.STATUS) * 9_000] * 4), 200, pause=1, nodes=slice(2), reads=False)


def forwarding(attacker):
    """Releases and renewals through the followers, which reserve room for them."""
    renewal = wire.renew([(claim, b"a", attacker.identity) for claim in range(1, 17)])
    followers = slice(1, None)
    attacker.flood(
        "client", repeatedly(wire.request(1, wire.COMMAND, renewal, kind=wire.FORWARDABLE_REQUEST) * 2_000), 4, nodes=followers
    )
    releases = commands(1_000, lambda session: session.command(wire.release, 1), wire.FORWARDABLE_REQUEST)
    attacker.flood("client", releases, 4, pause=0.5, nodes=followers)


def denied_reads(attacker):
    """Reads and watches of the victims' leases, at every port that takes them."""
    requests = [
        (wire.GET, wire.get_body(b"victim/native")),
        (wire.LIST, wire.list_body()),
        (wire.WATCH, wire.watch_body(b"victim/")),
        (wire.SETTINGS, b""),
        (wire.MEMBERS, b""),
    ]
    batch = b"".join(wire.request(1, *request, kind=wire.FORWARDABLE_REQUEST) for request in requests)
    attacker.flood("client", repeatedly(batch * 500), 4)
    attacker.flood("http", repeatedly(http("GET", "/leasehold/v1/leases") * 100), 20)


# A tenant


def transfers(attacker):
    """Transfers that a budget refuses, after it has counted the lock-delays of its service."""
    batches = commands(2_000, lambda session: session.command(wire.transfer, *attacker.target.transfer))
    attacker.flood("client", batches, 8, pause=1, nodes=slice(1))


def acquires(attacker):
    """Acquires of new names, which expire together, at all nodes."""

    def acquire(session):
        return session.command(wire.acquire, b"tenant/%x/%x" % (session.instance, session.sequence), SECOND)

    attacker.flood("client", commands(2_000, acquire, wire.FORWARDABLE_REQUEST), 4, pause=1)


def reads(attacker):
    """Token checks, reads and lists of a lease with many holders."""
    for request, count in (
        ((wire.TOKEN, wire.token_body(CROWD, 1)), 6_000),
        ((wire.GET, wire.get_body(CROWD)), 100),
        ((wire.LIST, wire.list_body(b"tenant/")), 100),
    ):
        attacker.flood("client", repeatedly(wire.request(1, *request, kind=wire.FORWARDABLE_REQUEST) * count), 2, pause=0.3)


def renewals(attacker):
    """Renewals of many live claims, at all nodes."""
    renewal = wire.renew([(claim, CROWD, attacker.identity) for claim in attacker.target.claims])
    attacker.flood("client", repeatedly(wire.request(1, wire.COMMAND, renewal, kind=wire.FORWARDABLE_REQUEST) * 20), 4)


def values(attacker):
    """Fills the share of values with one size after another."""
    clock = asyncio.get_running_loop().time

    def acquire(session):
        name, size = b"tenant/%x/%x" % (session.instance, session.sequence), 4_096 - int(clock() / 2) % 16 * 250
        return session.command(wire.acquire, name, 2 * SECOND, value=bytes(size))

    attacker.flood("client", commands(100, acquire), 2, pause=0.2, nodes=slice(1))


def http_requests(attacker):
    """Cheap and expensive requests to all three HTTP interfaces, on many connections."""
    lease = {"metadata": {"name": "a"}, "spec": {"holderIdentity": "a", "leaseDurationSeconds": 1}}
    for batch in (
        http("GET", "/leasehold/v1/lease/" + CROWD.decode()) * 10,
        http("GET", "/leasehold/v1/leases?prefix=tenant/") * 10,
        http("POST", "/leasehold/v1/acquire", b'{"name": "tenant/http", "ttl": "1s"}') * 100,
        (http("POST", LEASES, json.dumps(lease).encode()) + http("GET", LEASES + "/a") + http("GET", LEASES)) * 30,
        (http("PUT", "/v1/session/create", b'{"TTL": "1s"}') + http("GET", "/v1/kv/tenant/?recurse")) * 50,
        http("POST", LEASES, body_with_marks()),
    ):
        attacker.flood("http", repeatedly(batch), 10, pause=0.3)


def watches(attacker):
    """As many watches as an identity may have, half of them never read, and changes that all of them match."""
    batch = b"".join(wire.request(number, wire.WATCH, wire.watch_body(b"tenant/")) for number in range(1, 501))
    attacker.has_watches = True
    for is_read in (True, False):
        attacker.flood("client", once(batch), 5, reads=is_read)
    attacker.flood("http", once(http("GET", "/leasehold/v1/watch?prefix=tenant/")), 100, pause=1, reads=False)

    def acquire(session):
        return session.command(wire.acquire, b"tenant/watched/%x" % session.sequence, SECOND)

    attacker.flood("client", commands(100, acquire), 1, nodes=slice(1))


def _by_name(*attacks):
    return {attack.__name__.replace("_", "-"): attack for attack in attacks}


#: The attacks by name, for each client that performs them. None is a stranger.
ATTACKS = {
    None: _by_name(expensive_certificates, handshakes, silent_sockets, large_frames, combining_marks),
    "nobody": _by_name(extensions, audited_names, unread_output, forwarding, denied_reads),
    "tenant": _by_name(transfers, acquires, reads, renewals, values, http_requests, watches),
}
for _identity, _attacks in ATTACKS.items():
    _attacks[f"routes-{_identity or 'strangers'}"] = routes


async def main():
    target, attackers, stop = Target(*json.loads(sys.argv[1])), {}, asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    for identity, attacks in ATTACKS.items():
        for name in attacks.keys() & sys.argv[2:]:
            attackers[name] = Attacker(target, identity)
            attacks[name](attackers[name])
    tasks = [asyncio.create_task(task) for attacker in attackers.values() for task in attacker.tasks]
    while not all(attacker.has_begun for attacker in attackers.values()):
        await asyncio.sleep(0.1)
    print("started", flush=True)
    # A task ends only with a mistake of this program.
    done, _ = await asyncio.wait([*tasks, asyncio.create_task(stop.wait())], return_when=asyncio.FIRST_COMPLETED)
    for task in done:
        task.result()
    print(json.dumps({name: dict(one.counts, answers=sorted(one.answers)) for name, one in attackers.items()}), flush=True)


if __name__ == "__main__":
    asyncio.run(main())
