"""Callers with few or no rights try to use up a node's resources, or to learn from its limits what they may not read."""

import contextlib
import os
import pathlib
import re
import resource
import select
import socket
import ssl

import pytest

from harness import processes, wire
from harness.access import set_rules
from harness.client import Closed, Connection, ConnectionRefusedByNode
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.connections import WATCHES_PER_CONNECTION, WATCHES_PER_NODE, ask_together
from harness.gateway import API, Caller
from harness.timing import say, wait_for
from harness.tls import add, create

#: No rule names client/nobody.
RULES = "client/worker hold jobs/\nclient/victim hold secret/\n"
#: A node may open this many files. A quarter of them is for HTTP connections.
DESCRIPTORS = 1_024
#: The bytes that a follower reserves for all forwarded reads, for one list, and for a small response.
FORWARDED_BYTES, PAGE_BYTES, RESPONSE_BYTES = 1 << 20, 64 << 10, 256
MINUTE = 60 * 10**9


@pytest.mark.timeout(120)
def test_exhaustion(stage):
    """No caller can use up time, connections, watches or the log of a node, or read secrets from its refusals."""
    cluster = start_cluster(stage)
    for check in CHECKS:
        check(cluster, f"{stage.directory}/certs")


def start_cluster(stage):
    """Starts nodes with few files, and without the system's policy for OpenSSL."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    folder = create(stage, "certs")
    for name in ("worker", "victim", "nobody"):
        add(stage, folder, "client", name)
    # With a long timeout, the leader stays on a busy machine.
    cluster = Cluster(
        stage, "exhausted", identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-{{id}}", election_timeout="2s"
    )
    cluster.start(before=["env", "OPENSSL_CONF=/dev/null", "prlimit", f"--nofile={DESCRIPTORS}"])
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    set_rules(stage, admin, RULES)
    cluster.agree()
    return cluster


def connect(node, folder, name):
    """A connection of an identity, which `with` closes."""
    return contextlib.closing(Connection(node.client_address, tls=f"{folder}/{name}", timeout=10))


def acquire(connection, name, principal, **fields):
    """Acquires a lease for a minute. Returns the claim."""
    sequence = connection.correlation + 1
    command = wire.acquire(
        connection.instance, sequence, connection.welcome["log_time"], name, MINUTE, principal=principal, **fields
    )
    answer = connection.ask(wire.COMMAND, command, 10)
    assert answer.get("outcome") == "acquired", f"outcome of an acquire of {name} ({answer})"
    return answer["claim"]


def expensive_key_shares(cluster, folder):
    """No port accepts a finite-field key share. The node would compute it before it knows the caller."""
    node, identity = cluster.nodes[1], f"{folder}/node-2"
    for address, protocol in (
        (node.client_address, "leasehold-client"),
        (node.peer_address, "leasehold-peer"),
        (node.http_address, "http/1.1"),
    ):
        for group, accepted in (("X25519", True), ("P-256", True), ("ffdhe8192", False)):
            _, output, error = processes.run(
                [
                    "openssl",
                    "s_client",
                    "-connect",
                    address,
                    "-tls1_3",
                    "-groups",
                    group,
                    "-alpn",
                    protocol,
                    "-cert",
                    f"{identity}/tls.crt",
                    "-key",
                    f"{identity}/tls.key",
                ],
                20,
                env=os.environ | {"OPENSSL_CONF": "/dev/null"},
            )
            assert ("New, TLSv1.3" in output) == accepted, f"whether the port for {protocol} accepts {group}"
            assert accepted or re.search(r"SSL alert number \d+", error), f"no alert refuses {group}: {error}"
        for groups, chosen in (("P-384:X25519", "X25519"), ("P-384:P-256", "secp384r1")):
            _, output, _ = processes.run(
                [
                    "openssl",
                    "s_client",
                    "-connect",
                    address,
                    "-groups",
                    groups,
                    "-alpn",
                    protocol,
                    "-cert",
                    f"{identity}/tls.crt",
                    "-key",
                    f"{identity}/tls.key",
                ],
                20,
                env=os.environ | {"OPENSSL_CONF": "/dev/null"},
            )
            assert re.search(f"Temp Key: .*{chosen}", output), f"the port for {protocol} has not chosen {chosen} of {groups}"
    say("all ports refuse ffdhe8192, accept P-256 and P-384, and prefer X25519")


def forwarded_reads(cluster, folder):
    """A follower with little room for forwarded reads does not reveal whether a lease exists, or how large it is."""
    leader = cluster.leader()
    follower = next(node for node in cluster.running if node is not leader)
    with connect(leader, folder, "client-victim") as victim:
        acquire(victim, b"secret/exists", b"client/victim", value=bytes(4_000))
        for _ in range(10):
            acquire(victim, b"secret/exists", b"client/victim", wait=MINUTE)
    cluster.agree()
    page = (wire.LIST, wire.list_body(b"jobs/"))
    with connect(follower, folder, "client-worker") as worker:
        for operation, encode in ((wire.GET, wire.get_body), (wire.QUEUE, wire.queue_body)):
            codes = []
            for name in (b"secret/exists", b"secret/absent"):
                # The other requests leave 512 bytes: enough for a refusal, and too few for the lease or its queue.
                pages, rest = divmod(FORWARDED_BYTES - len(encode(name)) - RESPONSE_BYTES - 512, PAGE_BYTES + len(page[1]))
                small, padding = divmod(rest, RESPONSE_BYTES)
                filling = [page] * pages + [(wire.MEMBERS, b"")] * (small - 1) + [(wire.MEMBERS, bytes(padding))]
                # They fit into one TLS record, so the follower handles all of them before the leader answers any.
                *_, code, surplus = ask_together(worker, filling + [(operation, encode(name)), page], wire.FORWARDABLE_REQUEST)
                assert surplus == "overloaded", "code of a list for which the follower has no room"
                codes.append(code)
            assert codes == ["denied"] * 2, f"codes of operation {operation} for an existing and an absent lease"
    say("a full follower denies reads of existing and absent leases alike")


def idle_http_connections(cluster, folder):
    """On a full HTTP port, the caller with the most connections loses the one that has been idle longest."""
    address = cluster.nodes[1].http_address
    with contextlib.ExitStack() as stack:

        def caller(name):
            new = Caller(address, tls=f"{folder}/{name}")
            stack.callback(new.connection.close)
            return new

        modest = caller("client-worker")
        modest.get(API + "status")
        greedy = []
        for _ in range(DESCRIPTORS // 4 + 10):
            greedy.append(caller("client-nobody"))
            # A node may refuse further connections of this caller.
            with contextlib.suppress(OSError):
                greedy[-1].ask("GET", API + "status")
        for path in ("/metrics", "/livez"):
            caller("admin-ana").get(path)
        probe = caller("admin-ana")
        wait_for(lambda: probe.ask("GET", "/readyz")[0] == 200, 10, "readiness")
        wait_for(lambda: select.select([greedy[0].connection.sock], [], [], 0)[0], 5, "the end of the oldest connection")
        assert not select.select([modest.connection.sock], [], [], 0)[0], "a caller with one connection has lost it"
    say("probes and metrics work while one caller fills the HTTP port")


def greedy_watches(cluster, folder):
    """One client gets a quarter of a node's watches, over any number of connections."""
    node = cluster.nodes[2]
    with contextlib.ExitStack() as stack:
        codes = []
        for _ in range(WATCHES_PER_NODE // WATCHES_PER_CONNECTION):
            worker = stack.enter_context(connect(node, folder, "client-worker"))
            codes += ask_together(worker, [(wire.WATCH, wire.watch_body(b"jobs/"))] * WATCHES_PER_CONNECTION)
        assert codes.count(None) == WATCHES_PER_NODE // 4, "number of watches of one client"
        assert set(codes) <= {None, "overloaded", "too_many_watches"}, f"further watches are refused with {set(codes)}"
        for name in ("client-victim", "admin-ana"):
            other = stack.enter_context(connect(node, folder, name))
            assert ask_together(other, [(wire.WATCH, wire.watch_body(b"secret/"))]) == [None], f"refusal of {name}"
    say(f"one client gets {WATCHES_PER_NODE // 4} watches, and others can still watch")


def refused_renewal(cluster, folder, client, name, code, count=1):
    """Checks that a renewal with this name is refused, and that the name does not reach the leader's disk.

    The last index would prove nothing, because the log grows by itself while a lease is held.
    """
    leader = cluster.leader()
    with connect(leader, folder, f"client-{client}") as sender, connect(leader, folder, "admin-ana") as admin:
        answer = sender.ask(wire.COMMAND, wire.renew([(1, name, f"client/{client}".encode())] * count), 10)
        assert wire.code_of(answer) == code, f"code of a renewal of client/{client} with a name of {len(name)} bytes"
        later = f"later/{code}".encode()
        acquire(admin, later, b"admin/ana")

    def is_stored(text):
        return any(text in path.read_bytes() for path in pathlib.Path(leader.data).glob("**/*") if path.is_file())

    wait_for(lambda: is_stored(later), 10, "a later entry in the journal")
    assert not is_stored(name), f"the journal contains a renewal that was refused with {code}"


def long_renewals(cluster, folder):
    """A client cannot fill the log with the names in its renewals."""
    refused_renewal(cluster, folder, "worker", b"jobs/".ljust(256, b"n"), "name_invalid")
    say("a renewal with a long name does not reach the log")


def renewals_without_rights(cluster, folder):
    """A client without rights and claims can ask about 16 claims that it may have lost, and no more."""
    refused_renewal(cluster, folder, "nobody", b"jobs/renewed-by-nobody", "denied", count=17)
    say("a large renewal of a client without rights does not reach the log")


@contextlib.contextmanager
def silent_sockets(address):
    """Opens more connections than the node has files for, from another address. None of them sends anything."""
    host, port = address.split(":")
    with contextlib.ExitStack() as stack:
        for _ in range(DESCRIPTORS):
            # The node may close a connection before `connect` has returned.
            with contextlib.suppress(ConnectionResetError):
                stack.enter_context(socket.create_connection((host, int(port)), 10, ("127.0.9.2", 0)))
        yield


def silent_native_handshakes(cluster, folder):
    """Silent sockets do not keep an administrator from the client port, even if it has fewer connections than slots."""
    node = cluster.nodes[3]
    try:
        with silent_sockets(node.client_address), connect(node, folder, "admin-ana") as admin:
            assert admin.ask(wire.STATUS, timeout=10)["kind"] == "status", "kind of the answer to an administrator"
    except (ConnectionError, Closed, ConnectionRefusedByNode, ssl.SSLError) as error:
        raise AssertionError(f"silent sockets keep an administrator from the client port: {error!r}") from error
    say("an administrator reaches the client port beside silent sockets")


def silent_http_handshakes(cluster, folder):
    """Silent sockets do not keep an administrator from the HTTP port."""
    address = cluster.nodes[3].http_address
    try:
        with silent_sockets(address):
            Caller(address, tls=f"{folder}/admin-ana").get("/metrics")
    except (ConnectionError, ssl.SSLError) as error:
        raise AssertionError(f"silent sockets keep an administrator from the HTTP port: {error!r}") from error
    say("an administrator reaches the HTTP port beside silent sockets")


def probed_claims(cluster, folder):
    """A revoke without a name does not tell a client that manages nothing whether a claim exists."""
    leader = cluster.leader()
    with connect(leader, folder, "client-victim") as victim, connect(leader, folder, "admin-ana") as admin:
        live, ended = (acquire(victim, name, b"client/victim") for name in (b"secret/live", b"secret/ended"))
        seen = admin.welcome["log_time"]
        answer = admin.ask(wire.COMMAND, wire.revoke(admin.instance, 1, seen, ended, b"admin/ana"), 10)
        assert (answer["kind"], wire.code_of(answer)) == ("outcome", None), "answer to an administrator's revoke"
    for client in ("nobody", "worker"):
        with connect(leader, folder, f"client-{client}") as prober:
            answers = [
                prober.ask(wire.COMMAND, wire.revoke(prober.instance, sequence, seen, claim, f"client/{client}".encode()), 10)
                for sequence, claim in enumerate((live, ended, 10**9), 1)
            ]
        assert [wire.code_of(answer) for answer in answers] == ["denied"] * 3, (
            f"codes for client/{client} of a live, an ended and an unknown claim"
        )
        assert "secret/" not in str(answers), f"a refusal names the lease: {answers}"
    say("live, ended and unknown claims are denied alike")


#: No check depends on another one.
CHECKS = [
    expensive_key_shares,
    forwarded_reads,
    idle_http_connections,
    greedy_watches,
    long_renewals,
    renewals_without_rights,
    silent_native_handshakes,
    silent_http_handshakes,
    probed_claims,
]
