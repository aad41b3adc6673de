"""Callers with few or no rights try to use up a node's resources, or to learn from its limits what they may not read."""

import contextlib
import os
import pathlib
import re
import socket
import ssl

import pytest

from harness import processes, wire
from harness.access import set_rules
from harness.client import Closed, Connection, ConnectionRefusedByNode
from harness.connections import MINUTE, WATCHES_PER_CONNECTION, WATCHES_PER_NODE, ask_together, is_readable
from harness.gateway import API, Caller
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for
from harness.tls import openssl_client

#: No rule names client/nobody.
RULES = "client/worker hold jobs/\nclient/victim hold secret/\n"
#: A node may open this many files. A quarter of them is for HTTP connections.
DESCRIPTORS = 1_024
#: The bytes that a follower reserves for all forwarded reads, for one list, and for a small response.
FORWARDED_BYTES, PAGE_BYTES, RESPONSE_BYTES = 1 << 20, 64 << 10, 256


@pytest.fixture(scope="module")
def cluster(module_stage):
    """Nodes with few files, and without the system's policy for OpenSSL."""
    # With a long timeout, the leader stays on a busy machine.
    cluster = SecureCluster(module_stage, http=True, election_timeout="2s")
    for name in ("worker", "victim", "nobody"):
        cluster.client_identity(name)
    cluster.start(before=["env", "OPENSSL_CONF=/dev/null", "prlimit", f"--nofile={DESCRIPTORS}"])
    set_rules(module_stage, cluster.admin, RULES)
    cluster.agree()
    return cluster


def connect(node, name):
    """A connection of an identity, which `with` closes."""
    return contextlib.closing(Connection(node.client_address, tls=f"{node.cluster.certs}/{name}", timeout=10))


def acquire(connection, name, identity, **fields):
    """Acquires a lease for a minute. Returns the claim."""
    sequence = connection.correlation + 1
    command = wire.acquire(
        connection.instance, sequence, connection.welcome["log_time"], name, MINUTE, identity=identity, **fields
    )
    answer = connection.ask(wire.COMMAND, command, 10)
    assert answer.get("outcome") == "acquired", f"outcome of an acquire of {name} ({answer})"
    return answer["claim"]


@pytest.fixture(params=["client", "peer", "http"])
def handshake(request, cluster):
    """A function that offers key shares to a port. It returns the output and the errors of OpenSSL."""
    address = getattr(cluster.nodes[1], f"{request.param}_address")
    protocol = "http/1.1" if request.param == "http" else f"leasehold-{request.param}"

    def offer(groups, *flags):
        command = openssl_client(address, f"{cluster.certs}/node-127.0.0.2", "-alpn", protocol, "-groups", groups, *flags)
        return processes.run(command, 60, env=os.environ | {"OPENSSL_CONF": "/dev/null"})[1:]

    return offer


@pytest.mark.parametrize("group, accepted", [("X25519", True), ("P-256", True), ("ffdhe8192", False)])
def test_port_accepts_no_finite_field_key_share(handshake, group, accepted):
    """The node would compute it before it knows the caller."""
    output, error = handshake(group, "-tls1_3")
    assert ("New, TLSv1.3" in output) == accepted, f"whether the port accepts {group}"
    assert accepted or re.search(r"SSL alert number \d+", error), f"no alert refuses {group}: {error}"


@pytest.mark.parametrize("groups, chosen", [("P-384:X25519", "X25519"), ("P-384:P-256", "secp384r1")])
def test_port_prefers_x25519_and_accepts_p384(handshake, groups, chosen):
    output, _ = handshake(groups)
    assert re.search(f"Temp Key: .*{chosen}", output), f"the port has not chosen {chosen} of {groups}"


def test_full_follower_does_not_reveal_whether_a_lease_exists(cluster):
    leader = cluster.leader()
    follower = next(node for node in cluster.running if node is not leader)
    with connect(leader, "client-victim") as victim:
        acquire(victim, b"secret/exists", b"client/victim", value=bytes(4_000))
        for _ in range(10):
            acquire(victim, b"secret/exists", b"client/victim", wait=MINUTE)
    cluster.agree()
    page = (wire.LIST, wire.list_body(b"jobs/"))
    with connect(follower, "client-worker") as worker:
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


def test_full_http_port_closes_the_oldest_idle_connection_of_the_greediest_caller(cluster):
    address = cluster.nodes[1].http_address
    with contextlib.ExitStack() as stack:

        def caller(name):
            new = Caller(address, tls=f"{cluster.certs}/{name}")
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
        wait_for(lambda: is_readable(greedy[0].connection.sock), 20, "the end of the oldest connection")
        assert not is_readable(modest.connection.sock), "a caller with one connection has lost it"


def test_client_gets_a_quarter_of_the_watches_over_any_number_of_connections(cluster):
    node = cluster.nodes[2]
    with contextlib.ExitStack() as stack:
        codes = []
        for _ in range(WATCHES_PER_NODE // WATCHES_PER_CONNECTION):
            worker = stack.enter_context(connect(node, "client-worker"))
            codes += ask_together(worker, [(wire.WATCH, wire.watch_body(b"jobs/"))] * WATCHES_PER_CONNECTION)
        assert codes.count(None) == WATCHES_PER_NODE // 4, "number of watches of one client"
        assert set(codes) <= {None, "overloaded"}, f"further watches are refused with {set(codes)}"
        for name in ("client-victim", "admin-ana"):
            other = stack.enter_context(connect(node, name))
            assert ask_together(other, [(wire.WATCH, wire.watch_body(b"secret/"))]) == [None], f"refusal of {name}"


def refused_renewal(cluster, client, name, code, count=1):
    """Checks that a renewal with this name is refused, and that the name does not reach the leader's disk.

    The last index would prove nothing, because the log grows by itself while a lease is held.
    """
    leader = cluster.leader()
    with connect(leader, f"client-{client}") as sender, connect(leader, "admin-ana") as admin:
        answer = sender.ask(wire.COMMAND, wire.renew([(1, name, f"client/{client}".encode())] * count), 10)
        assert wire.code_of(answer) == code, f"code of a renewal of client/{client} with a name of {len(name)} bytes"
        later = f"later/{code}".encode()
        acquire(admin, later, b"admin/ana")

    def is_stored(text):
        return any(text in path.read_bytes() for path in pathlib.Path(leader.data).glob("**/*") if path.is_file())

    wait_for(lambda: is_stored(later), 10, "a later entry in the journal")
    assert not is_stored(name), f"the journal contains a renewal that was refused with {code}"


def test_renewal_with_a_long_name_does_not_reach_the_log(cluster):
    refused_renewal(cluster, "worker", b"jobs/".ljust(256, b"n"), "name_invalid")


def test_large_renewal_of_a_client_without_rights_does_not_reach_the_log(cluster):
    """A client without rights and claims can ask about 16 claims that it may have lost, and no more."""
    refused_renewal(cluster, "nobody", b"jobs/renewed-by-nobody", "denied", count=17)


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


def test_silent_sockets_do_not_keep_an_administrator_from_the_client_port(cluster):
    node = cluster.nodes[3]
    try:
        with silent_sockets(node.client_address), connect(node, "admin-ana") as admin:
            assert admin.ask(wire.STATUS, timeout=10)["kind"] == "status", "kind of the answer to an administrator"
    except (ConnectionError, Closed, ConnectionRefusedByNode, ssl.SSLError) as error:
        raise AssertionError(f"silent sockets keep an administrator from the client port: {error!r}") from error


def test_silent_sockets_do_not_keep_an_administrator_from_the_http_port(cluster):
    address = cluster.nodes[3].http_address
    try:
        with silent_sockets(address):
            Caller(address, tls=f"{cluster.certs}/admin-ana").get("/metrics")
    except (ConnectionError, ssl.SSLError) as error:
        raise AssertionError(f"silent sockets keep an administrator from the HTTP port: {error!r}") from error


def test_revoke_without_a_name_does_not_reveal_whether_a_claim_exists(cluster):
    leader = cluster.leader()
    with connect(leader, "client-victim") as victim, connect(leader, "admin-ana") as admin:
        live, ended = (acquire(victim, name, b"client/victim") for name in (b"secret/live", b"secret/ended"))
        seen = admin.welcome["log_time"]
        answer = admin.ask(wire.COMMAND, wire.revoke(admin.instance, 1, seen, ended, b"admin/ana"), 10)
        assert (answer["kind"], wire.code_of(answer)) == ("outcome", None), "answer to an administrator's revoke"
    for client in ("nobody", "worker"):
        with connect(leader, f"client-{client}") as prober:
            answers = [
                prober.ask(wire.COMMAND, wire.revoke(prober.instance, sequence, seen, claim, f"client/{client}".encode()), 10)
                for sequence, claim in enumerate((live, ended, 10**9), 1)
            ]
        assert [wire.code_of(answer) for answer in answers] == ["denied"] * 3, (
            f"codes for client/{client} of a live, an ended and an unknown claim"
        )
        assert "secret/" not in str(answers), f"a refusal names the lease: {answers}"
