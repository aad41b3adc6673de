"""Clients try to use up the connections, the handshakes and the time of a node with TLS."""

import contextlib
import glob
import socket
import ssl
import struct
import subprocess
import threading

import pytest

from harness import wire
from harness.access import WRONG, new_credential, refusal
from harness.client import Closed, Connection, ConnectionRefusedByNode, Late, tls_context
from harness.connections import is_readable
from harness.processes import peak_memory
from harness.secure_cluster import SecureCluster
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.tls import openssl_client

CLIENT_HANDSHAKE_SLOTS = 1_024
PEER_HANDSHAKE_SLOTS = 64
RESERVED_CONNECTIONS = 64
#: The node may open this many files. So it is full with fewer than its usual 10,000 connections.
DESCRIPTORS = 3_300
#: Three quarters of the files that are reserved neither for the node itself nor for administrators.
CONNECTIONS_PER_IDENTITY = (DESCRIPTORS - 512 - RESERVED_CONNECTIONS) * 3 // 4
STORM, ROUNDS = 400, 3


def start_node(stage):
    return SecureCluster(stage, nodes=1).start(before=["prlimit", f"--nofile={DESCRIPTORS}"])


@pytest.fixture(scope="module")
def node(module_stage):
    return start_node(module_stage)


@pytest.fixture(scope="module")
def identity(node):
    return node.cluster.client_identity("modest")


@pytest.fixture
def new_node(stage):
    """A node whose memory and connections no other test has used."""
    return start_node(stage)


def connect(address, source="127.0.0.1"):
    host, port = address.split(":")
    return socket.create_connection((host, int(port)), 5, (source, 0))


FRAMES = wire.client_hello(7) + b"".join(wire.ping(number) for number in range(80))


@pytest.mark.parametrize(
    "flags, pieces, evidence",
    [
        (["-record_padding", "16384", "-nocommands", "-msg"], [bytes([byte]) for byte in FRAMES], b"17 03 03 40 10"),
        ([], [b"K\n"] * 2_000, b"KEYUPDATE"),
    ],
    ids=["padding", "key-updates"],
)
def test_records_with_little_or_no_data_take_no_memory(new_node, flags, pieces, evidence):
    node, identity = new_node, new_node.cluster.client_identity("greedy")
    before = peak_memory(node)
    command = openssl_client(node.client_address, identity, "-alpn", "leasehold-client", *flags)
    # Each message on this socket is one read of OpenSSL, and so becomes one record.
    near, far = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with open(f"{identity}/output", "w+b") as output:
        with subprocess.Popen(command, stdin=far, stdout=output, stderr=output), near:
            far.close()
            with contextlib.suppress(OSError):
                for piece in pieces:
                    near.send(piece)
        output.seek(0)
        assert output.read().count(evidence) > 30, f"OpenSSL has not sent what {flags} should make it send"
    assert refusal(node.client_address, tls=identity) is None, "refusal after wasteful records"
    growth = peak_memory(node) - before
    assert growth < 8_192, f"wasteful records took {growth} KiB"
    say(f"wasteful records took {growth} KiB")


def test_hello_that_arrives_byte_by_byte_does_not_extend_the_handshake(node, identity):
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        tls_context(identity).wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
    began = boot_time()
    with connect(node.client_address) as slow:
        while not is_readable(slow, 0.2):
            # The whole hello would take more than 40 s.
            assert boot_time() - began < 20, "a slow handshake has not ended"
            # The node may end the connection just now.
            with contextlib.suppress(ConnectionError):
                slow.send(hello.read(1))
            assert refusal(node.client_address, tls=identity) is None, "refusal beside a slow handshake"


def test_address_with_the_most_handshakes_loses_its_oldest_ones(node, identity):
    with connect(node.client_address) as early, contextlib.ExitStack() as stack:
        silent = [stack.enter_context(connect(node.client_address, "127.0.9.2")) for _ in range(CLIENT_HANDSHAKE_SLOTS + 50)]
        assert silent[0].recv(1) == b"", "response to the oldest handshake of a flood"
        tls_context(identity).wrap_socket(early, server_hostname="localhost").close()
        assert refusal(node.client_address, tls=identity) is None, "refusal while another address fills the slots"


def test_silent_sockets_take_no_handshake_slot_from_a_node(node):
    context = tls_context(f"{node.cluster.certs}/node-127.0.0.1", "leasehold-peer")
    with connect(node.peer_address) as early, contextlib.ExitStack() as stack:
        silent = [stack.enter_context(connect(node.peer_address, "127.0.9.2")) for _ in range(5 * PEER_HANDSHAKE_SLOTS)]
        assert silent[0].recv(1) == b"", "response to the oldest handshake of a flood on the port for nodes"
        for plain in (early, connect(node.peer_address)):
            context.wrap_socket(plain, server_hostname="localhost").close()


def thread_seconds(node, name):
    """The processor time of a thread. Without a name: of the main thread, which runs Raft."""
    for folder in glob.glob(f"/proc/{node.pid}/task/{'*' if name else node.pid}"):
        with open(f"{folder}/stat", encoding="utf-8") as file:
            head, _, rest = file.read().rpartition(")")
        if not name or head.endswith(name):
            return sum(map(int, rest.split()[11:13])) / 100
    return 0


@pytest.mark.alone
def test_address_that_floods_with_expensive_handshakes_is_throttled(stage):
    """One address sends hellos with the slowest key. Another address gets in at once."""
    node = start_node(stage)
    identity = node.cluster.client_identity("modest")
    context, hello = tls_context(identity), ssl.MemoryBIO()
    context.set_ecdh_curve("secp521r1")
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
    hello, is_done = hello.read(), threading.Event()

    def flood():
        while not is_done.is_set():
            with contextlib.suppress(OSError), connect(node.client_address, "127.0.9.3") as hostile:
                hostile.sendall(hello)
                hostile.recv(1)

    before = [thread_seconds(node, name) for name in (None, "lease-tls")]
    threads, slowest = [threading.Thread(target=flood) for _ in range(100)], 0
    for thread in threads:
        thread.start()
    try:
        wait_for(lambda: "connections_throttled 127.0.9.3 " in node.said(), 30, "a log line that names the address")
        for _ in range(20):
            began = boot_time()
            assert refusal(node.client_address, tls=identity) is None, "refusal during a flood of handshakes"
            slowest = max(slowest, boot_time() - began)
    finally:
        is_done.set()
        for thread in threads:
            thread.join()
    raft, handshakes = (thread_seconds(node, name) - used for name, used in zip((None, "lease-tls"), before))
    assert slowest < 2, f"a connection took {milliseconds(slowest)} during a flood of handshakes"
    assert raft < handshakes, f"the thread of Raft used {raft:.2f} s, and that of handshakes {handshakes:.2f} s"
    say(f"beside a flood of handshakes, a client connected within {milliseconds(slowest)}")


def test_first_frame_of_a_stranger_has_at_most_8_kib(node):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with context.wrap_socket(connect(node.client_address)) as stranger:
        stranger.sendall(struct.pack("<I", (8 << 10) + 1))
        assert b"no frame" in stranger.recv(1_000), "a large first frame is not refused at once"


def test_identity_that_fills_the_buffers_loses_only_its_own_connections(new_node):
    node, (greedy, modest) = new_node, map(new_node.cluster.client_identity, ("greedy", "modest"))
    frame = wire.frame(wire.PING, bytes(8), length=1 << 20).ljust((1 << 20) - 1, b"\0")
    before, context = peak_memory(node), tls_context(greedy)
    held = [Connection(node.client_address, tls=modest, timeout=10)]
    frame_timeout_at = boot_time() + 10
    held[0].socket.sendall(frame)

    def check_modest_connection():
        is_evicted = is_readable(held[0].socket) and boot_time() < frame_timeout_at
        assert not is_evicted, "an identity has lost its connection for the buffers of another"

    for _ in range(300):
        check_modest_connection()
        held.append(Connection(node.client_address, tls=context, timeout=10))
        with contextlib.suppress(OSError):
            held[-1].socket.sendall(frame)
    wait_for(lambda: sum(is_readable(connection.socket) for connection in held) > 100, 20, "the end of 100 connections")
    check_modest_connection()
    growth = (peak_memory(node) - before) >> 10
    assert growth < 200, f"300 MiB of incomplete frames took {growth} MiB"
    for connection in held:
        connection.close()
    say(f"300 MiB of incomplete frames took {growth} MiB")


def test_guessing_locks_out_neither_the_address_nor_known_credentials(node, identity):
    _, secret = new_credential(node.cluster.admin)
    options, codes, end = {"tls": tls_context(identity), "timeout": 20}, [], boot_time() + 1

    def guess():
        while boot_time() < end or not codes:
            codes.append(refusal(node.client_address, credential=WRONG.encode(), **options))

    threads = [threading.Thread(target=guess) for _ in range(16)]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads):
        assert refusal(node.client_address, credential=secret.encode(), **options) is None, "refusal of a valid credential"
    assert set(codes) == {"authentication"}, "refusals of wrong credentials"
    say(f"a valid credential works beside {len(codes)} wrong ones")


@pytest.mark.nightly
def test_identity_has_a_limit_and_the_last_connections_are_for_administrators_and_nodes(new_node):
    node, folder = new_node, new_node.cluster.certs
    greedy, modest = map(node.cluster.client_identity, ("greedy", "modest"))
    held = []

    def fill(identity):
        context, before = tls_context(identity), len(held)
        while True:
            try:
                held.append(Connection(node.client_address, tls=context, timeout=10))
            except ConnectionRefusedByNode as error:
                assert error.code == "too_many_connections", f"code of the refusal of {identity}"
                return len(held) - before

    assert fill(greedy) == CONNECTIONS_PER_IDENTITY, "number of connections of one identity"
    assert fill(modest) > 0, "one identity keeps another one out"
    held.append(Connection(node.client_address, tls=f"{folder}/node-127.0.0.1", timeout=10))
    held += [Connection(node.client_address, tls=f"{folder}/admin-ana", timeout=10) for _ in range(RESERVED_CONNECTIONS - 1)]
    for connection in held:
        connection.close()
    say(f"of {len(held)} connections, one client got {CONNECTIONS_PER_IDENTITY}, and {RESERVED_CONNECTIONS} were reserved")


@pytest.mark.alone
@pytest.mark.nightly
def test_hundreds_of_clients_that_connect_at_once_do_not_replace_the_leader(stage):
    cluster = SecureCluster(stage)
    leader, context = cluster.start(), tls_context(cluster.client_identity("worker"))
    term, began = leader.status(10)["term"], boot_time()
    connected = []

    def connect():
        try:
            Connection(leader.client_address, tls=context, timeout=20).close()
            connected.append(1)
        except (OSError, Closed, Late, ConnectionRefusedByNode):
            pass

    for _ in range(ROUNDS):
        threads = [threading.Thread(target=connect) for _ in range(STORM)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    status = wait_for(leader.status, 5, "an answer of the leader")
    assert (status["role"], status["term"]) == ("leader", term), "role and term of the leader after the storm"
    assert len(connected) == ROUNDS * STORM, "number of clients that were served"
    say(f"{len(connected)} clients have connected in {milliseconds(boot_time() - began)}, and the leader stayed")
