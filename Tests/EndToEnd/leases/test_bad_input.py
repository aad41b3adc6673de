"""Invalid frames and requests. Each gets an error with its code, and disturbs nothing else."""

import contextlib
import itertools
import random
import struct
import threading

import pytest

from harness import wire
from harness.client import Closed, Connection, ConnectionRefusedByNode, Late
from harness.cluster import Cluster
from harness.timing import boot_time

NAME = b"bad/name"
SECOND = 10**9
LEASES = 20
NOISE = 150
MUTATIONS = 600
#: The range of TTLs. The shortest is the election timeout.
SHORTEST, LONGEST = 2 * SECOND, 86_400 * SECOND
MINUTE = 60 * SECOND


@pytest.fixture(scope="module")
def cluster(module_stage):
    # With this timeout, a busy machine causes no election. So a new term is the result of the input.
    cluster = Cluster(module_stage, "bad-input", election_timeout=f"{SHORTEST // SECOND}s")
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def held(cluster):
    """The claims and tokens of leases that must survive, by name."""
    client = cluster.client()
    return {f"held/{number:02}": client.acquire(f"held/{number:02}", 3600)[:2] for number in range(LEASES)}


@pytest.fixture(scope="module", autouse=True)
def slow_connections(cluster):
    """They wait for their timeouts while the other tests run."""
    connections = {kind: Slow(cluster, kind) for kind in SLOW}
    for connection in connections.values():
        connection.start()
    return connections


@pytest.fixture(autouse=True)
def nothing_else_is_disturbed(cluster, held):
    """During each test, renewals succeed. Afterwards the leader, the leases, the digests and the processes are the same."""
    before = {number: status["pid"] for number, status in cluster.statuses(timeout=5).items()}
    term = cluster.leader().status(timeout=5)["term"]
    renewals = Renewals(cluster, held)
    renewals.start()
    yield
    renewals.finish()
    assert cluster.leader().status(timeout=5)["term"] == term, "the leader was replaced"
    check_after(cluster, held, before)


@pytest.fixture
def connection(cluster):
    """A connection to the leader."""
    with contextlib.closing(Connection(cluster.leader().client_address)) as connection:
        yield connection


def check_after(cluster, held, before):
    """Checks that leases, digests and processes are unchanged."""
    leases = cluster.client().list("held/")
    for name, (claim, token) in held.items():
        found = [(holder["claim"], holder["token"]) for holder in leases[name]["holders"]]
        assert found == [(claim, token)], f"holder of {name} after the invalid input"
    cluster.agree()
    after = {number: status["pid"] for number, status in cluster.statuses(timeout=5).items()}
    assert after == before, "processes of the nodes after the invalid input"
    for node in cluster.nodes.values():
        assert (node.is_running, node.starts) == (True, 1), f"whether node {node.id} is running, and its number of starts"


class Renewals(threading.Thread):
    """A client that renews its leases until `finish`."""

    def __init__(self, cluster, held):
        super().__init__(daemon=True)
        self.client, self.held = cluster.client(), held
        self.failure = None
        self._over = threading.Event()

    def run(self):
        batch = [(claim, name) for name, (claim, _) in self.held.items()]
        try:
            while not self._over.wait(0.02):
                statuses = self.client.renew(batch)
                for (name, (_, token)), status in zip(self.held.items(), statuses):
                    assert status["state"] == "holding" and status["token"] == token, f"a renewal of {name} returned {status}"
        except Exception as failure:  # Raised again by finish().
            self.failure = failure

    def finish(self):
        self._over.set()
        self.join(15)
        if self.failure:
            raise self.failure


# Connections


def ended_with(connection, timeout=10.0):
    """The error code with which the node closes a connection. Ignores answers before it."""
    code = None
    while True:
        try:
            kind, body = connection.receive(timeout)
        except Closed:
            return code
        if kind == wire.CONNECTION_ERROR:
            code = wire.read_connection_error(body)["code"]


def check_end(address, data, code, what, greet=True):
    """Sends bytes, and checks that the node closes the connection with this code."""
    connection = Connection(address, greet=greet)
    try:
        connection.send(data)
        try:
            assert ended_with(connection) == code, f"error code after {what}"
        except Late as late:
            raise AssertionError(f"the connection was not closed after {what}") from late
    finally:
        connection.close()


def test_invalid_frame_closes_the_connection_with_its_code(cluster):
    ping = wire.ping(1)
    flipped = bytearray(ping)
    flipped[-1] ^= 1
    hello = wire.client_hello(7)
    cases = [
        (wire.frame(wire.PING, bytes(8), length=0), "frame_length", "a length of 0"),
        (wire.frame(wire.PING, bytes(8), length=15), "frame_length", "a length below the header's"),
        (wire.frame(wire.PING, bytes(8), length=(1 << 20) + 1), "frame_length", "a length beyond 1 MiB"),
        (b"\xff" * 64, "frame_length", "a length of 4 GiB"),
        (bytes(flipped), "checksum", "a flipped bit"),
        (wire.frame(wire.PING, bytes(8), checksum=0), "checksum", "a checksum of 0"),
        (wire.frame(wire.PING, bytes(8), format_number=2), "format_unknown", "an unknown format"),
        (wire.frame(wire.PING, bytes(8), zero=1), "format_unknown", "a reserved field in use"),
        (wire.frame(200, bytes(8)), "kind_unknown", "an unknown kind"),
        (wire.frame(0, bytes(8)), "kind_unknown", "kind 0"),
        (wire.frame(wire.RAFT, bytes(64)), "kind_unknown", "a peer's kind from a client"),
        (wire.frame(wire.WELCOME, bytes(64)), "kind_unknown", "a node's kind from a client"),
        (wire.frame(wire.PUSH, bytes(8)), "kind_unknown", "a reserved kind"),
        (wire.frame(wire.PING, bytes(8), group=1), "group_unknown", "an unknown group"),
        (wire.frame(wire.PING, bytes(7)), "malformed", "a truncated body"),
        (wire.frame(wire.PING, bytes(9)), "malformed", "a body that is too long"),
        (wire.frame(wire.REQUEST, bytes(12)), "malformed", "a request without its header"),
        (hello, "handshake_expected", "a second handshake"),
    ]
    for address, (data, code, what) in itertools.product(cluster.addresses, cases):
        check_end(address, data, code, what)


def test_invalid_handshake_closes_the_connection_with_its_code(cluster):
    ping, body = wire.ping(1), wire.client_hello(7)[wire.HEADER_BYTES :]
    greetings = [
        (wire.request(1, wire.GET, wire.get_body(NAME)), "handshake_expected", "a request before the handshake"),
        (ping, "handshake_expected", "a ping before the handshake"),
        (wire.client_hello(7, oldest=3, newest=9), "protocol_unsupported", "versions from 3 on"),
        (wire.frame(wire.CLIENT_HELLO, b"\1\0\1\0" + bytes(37)), "protocol_unsupported", "the hello of version 1"),
        (wire.client_hello(7, oldest=3, newest=2), "malformed", "versions from 3 to 2"),
        (wire.client_hello(7, cluster=b"\x01" * 16), "wrong_cluster", "a hello to another cluster"),
        (wire.client_hello(7, method=7), "authentication", "an unknown way to authenticate"),
        (wire.frame(wire.CLIENT_HELLO, body[:-1]), "malformed", "a truncated hello"),
        (wire.frame(wire.CLIENT_HELLO, body + b"\0"), "malformed", "a hello that is too long"),
        (wire.frame(wire.CLIENT_HELLO, b""), "malformed", "an empty hello"),
    ]
    for address, (data, code, what) in itertools.product(cluster.addresses, greetings):
        check_end(address, data, code, what, greet=False)


@pytest.mark.parametrize("number", [1, 2, 3])
def test_frame_of_the_maximum_length_is_answered(cluster, number):
    connection = Connection(cluster.nodes[number].client_address)
    request = wire.request(1, wire.COMMAND, bytes(wire.FRAME_BYTES_MAX - wire.HEADER_BYTES - 13))
    assert len(request) == wire.FRAME_BYTES_MAX, "length of the longest frame"
    connection.send(request)
    assert connection.answer(1, 5)["kind"] in ("refused", "notLeader"), "unexpected answer to a frame of 1 MiB"
    connection.close()


def test_http_request_at_the_client_port_is_answered_in_http(cluster):
    connection = Connection(cluster.addresses[0], greet=False)
    try:
        connection.send(b"GET / HTTP/1.1\r\n\r\n")
        answer = b""
        while data := connection.socket.recv(1 << 16):
            answer += data
        assert answer.startswith(b"HTTP/1.1 400 "), f"unexpected answer to an HTTP request: {answer[:200]!r}"
    finally:
        connection.close()


@pytest.mark.parametrize("number", [1, 2, 3])
def test_invalid_peer_handshake_closes_the_connection_with_its_code(cluster, number):
    node = cluster.nodes[number]
    address = node.peer_address
    own = bytes.fromhex(node.status(timeout=5)["cluster"])
    other = node.id % 3 + 1
    cases = [
        (wire.frame(wire.RAFT, bytes(64)), "handshake_expected", "consensus before the handshake"),
        (wire.client_hello(7), "handshake_expected", "a client at a peer's port"),
        (b"\xff" * 64, "frame_length", "a length of 4 GiB at a peer's port"),
        (wire.frame(200), "kind_unknown", "an unknown kind at a peer's port"),
        (wire.frame(wire.PEER_HELLO, b"\2\0\2\0" + bytes(6)), "malformed", "a truncated hello at a peer's port"),
        (wire.peer_hello(other, node.id, own, oldest=3, newest=4), "protocol_unsupported", "a peer of version 3"),
        (wire.peer_hello(other, other, own), "wrong_node", "a hello to another node"),
        (wire.peer_hello(other, node.id, own, meant=77), "wrong_node", "a hello to another directory"),
        (wire.peer_hello(other, node.id, own), "wrong_node", "a hello from another directory of a member"),
        (wire.peer_hello(other, node.id, b"\x01" * 16), "wrong_cluster", "a hello from another cluster"),
    ]
    for data, code, what in cases:
        check_end(address, data, code, what, greet=False)


@pytest.mark.parametrize("number", [1, 2, 3])
def test_unknown_peer_completes_the_handshake_but_random_messages_close_it(cluster, number):
    node = cluster.nodes[number]
    address, own = node.peer_address, bytes.fromhex(node.status(timeout=5)["cluster"])
    for kind in (wire.RAFT, wire.RAFT_APPEND, wire.SNAPSHOT):
        for _ in range(5):
            connection = Connection(address, greet=False)
            connection.send(wire.peer_hello(99, node.id, own))
            greeting, _ = connection.receive(3)
            assert greeting == wire.PEER_HELLO_ANSWER, "answer to a node that is not a member"
            # The shortest valid message has 33 bytes, and random bytes can be one.
            connection.send(wire.frame(kind, random.randbytes(random.randrange(0, 33))))
            assert ended_with(connection) == "malformed", "error code for random bytes from a peer"
            connection.close()


# Requests


def test_invalid_request_gets_its_code_and_the_connection_stays_open(connection):
    instance, log_time = connection.instance, connection.welcome["log_time"]

    def acquire(sequence, name=NAME, ttl=MINUTE, **other):
        return wire.acquire(instance, sequence, log_time, name, ttl, **other)

    texts = {
        "nothing": b"",
        "256 bytes": b"x" * 256,
        "65,535 bytes": b"x" * 65_535,
        "a line feed": b"a\nb",
        "a zero": b"a\0b",
        "a delete": b"a\x7f",
        "U+0085": "a\u0085".encode(),
        "no UTF-8": b"a\xff",
        "half a character": "ä".encode()[:1],
        "a surrogate": b"\xed\xa0\x80",
        "an overlong slash": b"\xc0\xaf",
    }
    cases = []
    for what, text in texts.items():
        cases.append((wire.COMMAND, acquire(100, name=text), "name_invalid", f"a name of {what}"))
        cases.append((wire.COMMAND, acquire(100, holder=text), "holder_invalid", f"a label of {what}"))
        cases.append((wire.GET, wire.get_body(text), "name_invalid", f"a get of {what}"))
        if what in ("256 bytes", "65,535 bytes"):
            cases.append((wire.LIST, wire.list_body(text), "name_invalid", f"a list of {what}"))
            cases.append((wire.COMMAND, wire.release(instance, 100, log_time, 1, text), "name_invalid", f"a release of {what}"))
    for ttl in (0, 1, SHORTEST - 1, LONGEST + 1, 1 << 63, (1 << 64) - 1):
        cases.append((wire.COMMAND, acquire(100, ttl=ttl), "ttl_out_of_range", f"a TTL of {ttl} ns"))
    for size in (4097, 60_000):
        cases.append((wire.COMMAND, acquire(100, value=bytes(size)), "value_too_long", f"a value of {size} bytes"))
        value = wire.update(instance, 100, log_time, 1, NAME, bytes(size))
        cases.append((wire.COMMAND, value, "value_too_long", f"an update with {size} bytes"))
    cases += [
        (wire.COMMAND, acquire(100, capacity=0), "malformed", "capacity 0"),
        (wire.COMMAND, acquire(100, lock_delay=2 * LONGEST), "malformed", "a lock-delay of two days"),
    ]
    good = acquire(100)
    renewals = [(1 + number, b"") for number in range(1001)]
    cases += [
        (wire.COMMAND, acquire(100, kind=200), "not_supported", "an unknown command"),
        (wire.COMMAND, acquire(100, kind=10), "not_supported", "a command that is reserved"),
        (wire.COMMAND, acquire(100, format_number=9), "not_supported", "a command of an unknown format"),
        (wire.COMMAND, b"", "malformed", "an empty command"),
        (wire.COMMAND, good[:-1], "malformed", "a truncated command"),
        (wire.COMMAND, good + b"\0", "malformed", "a command with trailing bytes"),
        (wire.COMMAND, wire.acquire(0, 100, log_time, NAME, MINUTE), "malformed", "no instance"),
        (wire.COMMAND, acquire(0), "malformed", "no sequence"),
        (wire.COMMAND, wire.renew(renewals), "malformed", "a renewal of 1,001 claims"),
        (wire.COMMAND, wire.renew(renewals)[:-1], "malformed", "a truncated renewal"),
        # A message to a peer has slightly less room than one from a client. In the log, this command would block replication.
        (
            wire.COMMAND,
            wire.renew([(1 + number, b"x" * 65_520) for number in range(16)]),
            "malformed",
            "the longest renewal that a frame takes",
        ),
        (wire.GET, b"", "malformed", "an empty get"),
        (wire.GET, b"\2\0\0\0\0", "malformed", "a get with a bad flag"),
        (wire.LIST, b"\0", "malformed", "a truncated list"),
        (99, b"", "not_supported", "an unknown operation"),
        (wire.COMMAND, wire.release(instance, 101, log_time, 1 << 60, NAME), "claim_unknown", "a claim that never was"),
        (
            wire.COMMAND,
            wire.update(instance, 102, log_time, 1 << 60, NAME, b"v"),
            "claim_unknown",
            "an update of a claim that never was",
        ),
    ]
    for operation, body, code, what in cases:
        assert wire.code_of(connection.ask(operation, body)) == code, f"error code of {what}"
        connection.send(wire.ping(1))
        assert connection.receive(2)[0] == wire.PONG, f"answer to a ping after {what}"


def test_renewal_of_unknown_claims_reports_each(connection):
    statuses = connection.ask(wire.COMMAND, wire.renew([(1 << 60, NAME), (0, b"")]))["statuses"]
    assert [status["state"] for status in statuses] == ["unknown"] * 2, "renewal of unknown claims"


def test_repeated_request_gets_its_first_answer_and_a_changed_or_old_one_is_refused(connection):
    instance, log_time = connection.instance, connection.welcome["log_time"]
    first = wire.acquire(instance, 200, log_time, b"bad/once", MINUTE)
    claim = connection.ask(wire.COMMAND, first)["claim"]
    assert connection.ask(wire.COMMAND, first)["claim"] == claim, "claim of a repeated acquire"
    other = wire.acquire(instance, 200, log_time, b"bad/other", MINUTE)
    assert wire.code_of(connection.ask(wire.COMMAND, other)) == "request_reused", "error code of changed content"
    old = wire.acquire(instance, 199, log_time, b"bad/old", MINUTE)
    assert wire.code_of(connection.ask(wire.COMMAND, old)) == "request_expired", "error code of an old request"


def test_requests_at_the_limits_are_accepted(connection):
    instance, log_time = connection.instance, connection.welcome["log_time"]
    sequence = 300
    for name, ttl, holder, value in (
        (b"n" * 255, MINUTE, b"h", b""),
        (b"bad/label", MINUTE, b"h" * 255, b""),
        (b"bad/value", MINUTE, b"h", bytes(4096)),
        (b"bad/short", SHORTEST, b"h", b""),
        (b"bad/long", LONGEST, b"h", b""),
        ("bad/ä/😀".encode(), MINUTE, "ü".encode(), b"\xff\0"),
    ):
        sequence += 1
        answer = connection.ask(wire.COMMAND, wire.acquire(instance, sequence, log_time, name, ttl, holder=holder, value=value))
        assert wire.code_of(answer) is None, f"error code of an acquire of {name[:20]!r}"
    answer = connection.ask(wire.COMMAND, wire.renew([(1 << 60, b"x" * 255)] * 1000))
    assert len(answer.get("statuses", [])) == 1000, "statuses of a renewal of 1,000 claims"


# Random bytes


def test_random_bytes_are_answered_only_with_an_error(cluster):
    ports = [address for node in cluster.nodes.values() for address in (node.client_address, node.peer_address)]
    for address in ports * (NOISE // len(ports)):
        connection = Connection(address, greet=False)
        try:
            data = random.randbytes(random.choice([1, 3, 16, 100, 5000]))
            # Half of them start with a valid length.
            if random.random() < 0.5:
                data = struct.pack("<I", max(16, len(data))) + data
            connection.send(data)
            connection.socket.shutdown(1)
            code = ended_with(connection)
            assert code is None or code in wire.CONNECTION_ERRORS.values(), f"random bytes were answered with {code}"
        except (Closed, OSError):
            pass
        finally:
            connection.close()


def test_mutated_requests_are_answered_on_one_connection(connection):
    """The checksums are valid, so the changed bytes reach the decoders behind the frames."""
    instance, log_time = connection.instance, connection.welcome["log_time"]
    for number in range(MUTATIONS):
        claim = (1 << 50) + number
        bodies = [
            (wire.COMMAND, wire.acquire(instance, 1 + number, log_time, b"mutated", MINUTE, value=b"v" * 9)),
            (wire.COMMAND, wire.renew([(claim, b"mutated"), (claim + 1, b"")])),
            (wire.COMMAND, wire.release(instance, 1 + number, log_time, claim, b"mutated")),
            (wire.COMMAND, wire.update(instance, 1 + number, log_time, claim, b"mutated", b"value")),
            (wire.GET, wire.get_body(b"mutated")),
            (wire.LIST, wire.list_body(b"mut", b"mutated", 5)),
        ]
        operation, body = random.choice(bodies)
        body = mutated(body)
        try:
            connection.ask(operation, body, timeout=10)
        except (Closed, ConnectionRefusedByNode) as error:
            raise AssertionError(f"a mutated request closed the connection: operation {operation}, {body.hex()}") from error
        except Late as late:
            raise AssertionError(f"no answer to a mutated request: operation {operation}, {body.hex()}") from late


def mutated(body):
    """Changes, removes or inserts some bytes. Keeps the first two, which determine the format."""
    data = bytearray(body)
    for _ in range(random.randrange(1, 4)):
        index = random.randrange(2, max(3, len(data)))
        change = random.randrange(4)
        if change == 0 and index < len(data):
            data[index] = random.randrange(256)
        elif change == 1 and index < len(data):
            data[index] ^= 1 << random.randrange(8)
        elif change == 2:
            del data[index : index + random.randrange(1, 6)]
        else:
            data[index:index] = random.randbytes(random.randrange(1, 6))
    return bytes(data)


# Slow connections

SLOW = {
    "a silent client": ("client", b"", False, "handshake_timeout", 5),
    "half a handshake": ("client", wire.client_hello(7)[:20], False, "handshake_timeout", 5),
    "a silent peer": ("peer", b"", False, "handshake_timeout", 5),
    "half a frame": ("client", wire.ping(1)[:20], True, "frame_timeout", 10),
}


class Slow(threading.Thread):
    """A connection that sends nothing more. The node closes it at the timeout, and not before."""

    def __init__(self, cluster, kind):
        super().__init__(daemon=True)
        self.kind = kind
        self.port, self.data, self.greet, self.code, self.seconds = SLOW[kind]
        node = cluster.nodes[1]
        self.address = node.client_address if self.port == "client" else node.peer_address
        self.took = self.found = None

    def run(self):
        began = boot_time()
        connection = Connection(self.address, instance=1, greet=self.greet)
        if self.data:
            connection.send(self.data)
        try:
            self.found = ended_with(connection, self.seconds + 10)
        except Late:
            self.found = "nothing"
        self.took = boot_time() - began
        connection.close()


@pytest.mark.parametrize("kind", SLOW)
def test_slow_connection_is_closed_at_its_timeout(slow_connections, kind):
    slow = slow_connections[kind]
    slow.join(30)
    assert slow.found == slow.code, f"error code for {kind}"
    assert slow.took >= slow.seconds - 0.05, f"{kind} was closed after only {slow.took:.2f} s"
