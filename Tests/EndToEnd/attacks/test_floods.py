"""Clients try to use up the connections, the handshakes and the time of a node with TLS."""

import contextlib
import glob
import resource
import select
import socket
import ssl
import struct
import subprocess
import threading

import pytest

from harness import wire
from harness.access import WRONG, new_token, refusal
from harness.client import Connection, ConnectionRefusedByNode, tls_context
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.processes import peak_memory
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.tls import add, create

CLIENT_HANDSHAKE_SLOTS = 1_024
PEER_HANDSHAKE_SLOTS = 64
CONNECTIONS_PER_PRINCIPAL = 2_500
RESERVED_CONNECTIONS = 64
#: The node may open this many files. So it is full with fewer than its usual 10,000 connections.
DESCRIPTORS = 3_300


@pytest.mark.timeout(120)
def test_floods(stage):
    """One address or principal cannot keep others out, and administrators always get in."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    folder = create(stage, "certs", "--nodes", "1")
    greedy, modest = (add(stage, folder, "client", name) for name in ("greedy", "modest"))
    cluster = Cluster(stage, "flooded", nodes=1, identity=f"{folder}/admin-ana", tls=f"{folder}/node-{{id}}")
    cluster.nodes[1].start(before=["prlimit", f"--nofile={DESCRIPTORS}"])
    node = cluster.ready()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    wasteful_records(node, greedy)
    slow_hello(node, modest)
    full_handshake_slots(node, modest)
    full_peer_slots(node, f"{folder}/node-1")
    expensive_handshakes(node, modest)
    large_first_frame(node)
    full_buffers(node, greedy, modest)
    wrong_tokens(node, admin, modest)
    full_node(node, folder, greedy, modest)


def connect(address, source="127.0.0.1"):
    host, port = address.split(":")
    return socket.create_connection((host, int(port)), 5, (source, 0))


def wasteful_records(node, identity):
    """Records with one byte in 16 KiB of padding, and key updates without data, take no memory."""
    before = peak_memory(node)
    client = [
        "openssl",
        "s_client",
        "-connect",
        node.client_address,
        "-alpn",
        "leasehold-client",
        "-cert",
        f"{identity}/tls.crt",
        "-key",
        f"{identity}/tls.key",
    ]
    frames = wire.client_hello(7) + b"".join(wire.ping(number) for number in range(80))
    for flags, pieces, evidence in (
        (["-record_padding", "16384", "-nocommands", "-msg"], [bytes([byte]) for byte in frames], b"17 03 03 40 10"),
        ([], [b"K\n"] * 2_000, b"KEYUPDATE"),
    ):
        # Each message on this socket is one read of OpenSSL, and so becomes one record.
        near, far = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with open(f"{identity}/output", "w+b") as output:
            with subprocess.Popen(client + flags, stdin=far, stdout=output, stderr=output), near:
                far.close()
                with contextlib.suppress(OSError):
                    for piece in pieces:
                        near.send(piece)
            output.seek(0)
            assert output.read().count(evidence) > 30, f"OpenSSL has not sent what {flags} should make it send"
        assert refusal(node.client_address, tls=identity) is None, "refusal after wasteful records"
    growth = peak_memory(node) - before
    assert growth < 8_192, f"wasteful records took {growth} KiB"
    say(f"30 MB of padding and endless key updates took {growth} KiB")


def slow_hello(node, identity):
    """A hello that arrives byte by byte does not extend the time for a handshake."""
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        tls_context(identity).wrap_bio(ssl.MemoryBIO(), hello, server_hostname="localhost").do_handshake()
    began = boot_time()
    with connect(node.client_address) as slow:
        while not select.select([slow], [], [], 0.2)[0]:
            assert boot_time() - began < 10, "a slow handshake has not ended"
            slow.send(hello.read(1))
            assert refusal(node.client_address, tls=identity) is None, "refusal beside a slow handshake"


def full_handshake_slots(node, identity):
    """The address with the most handshakes loses its oldest ones."""
    with connect(node.client_address) as early, contextlib.ExitStack() as stack:
        silent = [stack.enter_context(connect(node.client_address, "127.0.9.2")) for _ in range(CLIENT_HANDSHAKE_SLOTS + 50)]
        assert silent[0].recv(1) == b"", "response to the oldest handshake of a flood"
        tls_context(identity).wrap_socket(early, server_hostname="localhost").close()
        assert refusal(node.client_address, tls=identity) is None, "refusal while another address fills the slots"


def full_peer_slots(node, identity):
    """The port for nodes has slots of its own. Silent sockets take neither those of a node nor all its connections."""
    context = tls_context(identity, "leasehold-peer")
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


def expensive_handshakes(node, identity):
    """One address sends hellos with the slowest key. It is named and held back, and another address gets in at once."""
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
        wait_for(lambda: "connections_held_back 127.0.9.3 " in node.said(), 30, "a log line that names the address")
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


def large_first_frame(node):
    """A stranger cannot make the node keep more than 8 KiB."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with context.wrap_socket(connect(node.client_address)) as stranger:
        stranger.sendall(struct.pack("<I", (8 << 10) + 1))
        assert b"no frame" in stranger.recv(1_000), "a large first frame is not refused at once"


def full_buffers(node, greedy, modest):
    """Incomplete frames of one principal fill the buffers. It loses connections, and another principal does not."""
    frame = wire.frame(wire.PING, bytes(8), length=1 << 20).ljust((1 << 20) - 1, b"\0")
    before, context = peak_memory(node), tls_context(greedy)
    held = [Connection(node.client_address, tls=modest)]
    held[0].socket.sendall(frame)
    for _ in range(300):
        held.append(Connection(node.client_address, tls=context))
        with contextlib.suppress(OSError):
            held[-1].socket.sendall(frame)
    ended = select.select([connection.socket for connection in held], [], [], 5)[0]
    assert len(ended) > 100, f"only {len(ended)} connections have ended"
    assert held[0].socket not in ended, "a principal has lost its connection for the buffers of another"
    growth = (peak_memory(node) - before) >> 10
    assert growth < 200, f"300 MiB of incomplete frames took {growth} MiB"
    for connection in held:
        connection.close()
    say(f"300 MiB of incomplete frames took {growth} MiB")


def wrong_tokens(node, admin, identity):
    """Guessing locks out neither the address nor the tokens that the node knows."""
    _, secret = new_token(admin)
    options, codes, end = {"tls": tls_context(identity), "timeout": 5}, [], boot_time() + 1

    def guess():
        while boot_time() < end:
            codes.append(refusal(node.client_address, token=WRONG.encode(), **options))

    threads = [threading.Thread(target=guess) for _ in range(16)]
    for thread in threads:
        thread.start()
    while any(thread.is_alive() for thread in threads):
        assert refusal(node.client_address, token=secret.encode(), **options) is None, "refusal of a valid token"
    assert set(codes) == {"authentication"}, "refusals of wrong tokens"
    say(f"a valid token works beside {len(codes)} wrong ones")


def full_node(node, folder, greedy, modest):
    """A principal has a limit of its own. The last connections are for administrators and nodes."""
    held = []

    def fill(identity):
        context, before = tls_context(identity), len(held)
        while True:
            try:
                held.append(Connection(node.client_address, tls=context, timeout=5))
            except ConnectionRefusedByNode as error:
                assert error.code == "too_many_connections", f"code of the refusal of {identity}"
                return len(held) - before

    assert fill(greedy) == CONNECTIONS_PER_PRINCIPAL, "number of connections of one principal"
    assert fill(modest) > 0, "one principal keeps another one out"
    held.append(Connection(node.client_address, tls=f"{folder}/node-1"))
    held += [Connection(node.client_address, tls=f"{folder}/admin-ana") for _ in range(RESERVED_CONNECTIONS - 1)]
    for connection in held:
        connection.close()
    say(f"of {len(held)} connections, one client got {CONNECTIONS_PER_PRINCIPAL}, and {RESERVED_CONNECTIONS} were reserved")
