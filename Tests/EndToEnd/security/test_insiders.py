"""Clients and nodes with a valid certificate send what Leasehold's own programs never would."""

import hashlib
import struct

import pytest

from harness import wire
from harness.client import Connection, ConnectionRefusedByNode
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.connections import MINUTE, greet
from harness.timing import say, wait_for
from harness.tls import add, create

VICTIM, ATTACKER = b"client/victim", b"client/eve"


@pytest.mark.timeout(90)
def test_insiders(stage):
    """A valid certificate lets nobody act for another client or node. A removed node has no influence."""
    folder = create(stage, "certs")
    victim, attacker = (add(stage, folder, "client", name) for name in ("victim", "eve"))
    # With a long timeout, only an attack can change the term.
    cluster = Cluster(stage, "inside", identity=f"{folder}/admin-ana", tls=f"{folder}/node-{{id}}", election_timeout="2s")
    leader = cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    # While no lease is held, the log of the cluster does not grow by itself.
    foreign_principals(leader, attacker)
    foreign_principals(Cluster(stage, "plain", nodes=1).start(), None)
    assert refusal_of_proxy(leader, attacker) == "authentication", "refusal of a client that acts for others"
    removed_node(cluster, admin, folder)
    foreign_requests(leader, victim, attacker)
    lost_token_response(leader, admin, cluster.identity)


def foreign_principals(leader, identity):
    """A command that names another principal never reaches the log."""
    connection = Connection(leader.client_address, tls=identity)
    own = [(claim, b"", ATTACKER if identity else b"") for claim in range(1, 50)]
    last = leader.status(5)["last"]
    for command in (
        wire.acquire(7, 1, connection.welcome["log_time"], b"a", MINUTE, principal=VICTIM),
        wire.renew(own + [(50, b"", VICTIM)] + own),
    ):
        assert wire.code_of(connection.ask(wire.COMMAND, command)) == "denied", "code for another principal"
    assert leader.status(5)["last"] == last, "last index of the log"
    connection.close()


def refusal_of_proxy(node, identity):
    """The code with which a node refuses a connection that acts for an administrator; None if it accepts it."""
    connection = Connection(node.client_address, tls=identity, greet=False)
    connection.send(wire.client_hello(7, method=2, credentials=b"admin/ana"))
    try:
        return connection.read_welcome(5)
    except ConnectionRefusedByNode as refusal:
        return refusal.code
    finally:
        connection.close()


def usurping_frames(sender, receiver):
    """Messages with a higher term. Each would change the receiver if a member sent it."""
    term, last = receiver["term"] + 10, receiver["last"]
    header = struct.pack("<5Q", sender["id"], sender["incarnation"], receiver["id"], receiver["incarnation"], term)
    append = header + struct.pack("<B4Q", 5, last, receiver["term"], last + 1, 1)
    return [
        # A heartbeat, an entry, a vote request of a leadership transfer, a vote, and an acknowledgement.
        wire.frame(wire.RAFT_APPEND, append + struct.pack("<I", 0)),
        wire.frame(wire.RAFT_APPEND, append + struct.pack("<IBBHI4Q", 1, 1, 0, 0, 0, last + 1, term, MINUTE, 0)),
        wire.frame(wire.RAFT, header + struct.pack("<BQQB", 3, last + 1, term, 1)),
        wire.frame(wire.RAFT, header + struct.pack("<BB", 4, 1)),
        wire.frame(wire.RAFT, header + struct.pack("<BQQ", 6, last, 1)),
        # An order to start an election, a notice that the receiver was removed, and a piece of a snapshot.
        wire.frame(wire.RAFT, header + b"\x08"),
        wire.frame(wire.RAFT, header + struct.pack("<BQQ", 9, last + 1, term)),
        wire.frame(wire.SNAPSHOT, header + struct.pack("<QQQIBQ", last + 100, term, 4096, 1, 1, 0) + bytes(64)),
    ]


def removed_node(cluster, admin, folder):
    """A node's certificate counts only for its own ID, and only while the node is a member."""
    leader = cluster.leader()
    removed, other = (node for node in cluster.running if node is not leader)
    identity, sender = f"{folder}/node-{removed.id}", removed.status(5)
    _, (kind, body) = greet(leader, identity, other.status(5))
    assert kind == wire.CONNECTION_ERROR, "response to a node that greets as another one"
    assert wire.read_connection_error(body)["code"] == "authentication", "code of that response"
    assert refusal_of_proxy(leader, identity) is None, "refusal of a member that acts for others"
    admin.value(None, "member", "remove", str(removed.id), "--force")
    cluster.forget(removed)
    cluster.agree()
    for node in cluster.running:
        assert refusal_of_proxy(node, identity) == "authentication", "refusal of a removed node that acts for others"
        before = node.status(5)
        # A node stops if a member says that the cluster needs a newer program.
        connection, (kind, _) = greet(node, identity, sender, levels=(99, 99))
        assert kind == wire.PEER_HELLO_ANSWER, "response to a removed node"
        # The response to the ping shows that the node has read everything before it.
        connection.send(b"".join(usurping_frames(sender, before)) + wire.peer_ping(1))
        while (frame := connection.receive(5))[0] != wire.PING:
            assert frame[0] != wire.CONNECTION_ERROR, f"a message was not well-formed: {frame[1]!r}"
        connection.close()
        assert node.status(5) == before, f"status of node {node.id} after the messages of a removed node"
    say("a removed node changes neither leader, term nor log")


def foreign_requests(leader, victim_identity, attacker_identity):
    """Guessed request IDs and claim IDs have no effect on their owner."""
    victim, attacker = (Connection(leader.client_address, tls=tls) for tls in (victim_identity, attacker_identity))
    seen = victim.welcome["log_time"]
    first = wire.acquire(7, 1, seen, b"first", MINUTE, principal=VICTIM)
    claim = victim.ask(wire.COMMAND, first, 5)["claim"]
    waiter = attacker.ask(wire.COMMAND, wire.acquire(7, 1, seen, b"first", MINUTE, wait=MINUTE, principal=ATTACKER), 5)
    assert waiter["status"]["state"] == "waiting", "state of an acquire with the request ID of another principal"
    stolen = attacker.ask(wire.COMMAND, wire.transfer(8, 1, seen, claim, waiter["claim"], ATTACKER), 5)
    assert wire.code_of(stolen) == "claim_unknown", "code of a transfer of another principal's claim"
    for sequence in (1, 2):
        answer = attacker.ask(wire.COMMAND, wire.cancel(9, sequence, seen, (7, sequence), b"first", ATTACKER), 5)
        assert answer["outcome"] == "cancelled", "outcome of a cancel"
    for command in (first, wire.acquire(7, 2, seen, b"second", MINUTE, principal=VICTIM)):
        assert victim.ask(wire.COMMAND, command, 5)["status"]["state"] == "holding", "state of the victim's claim"
    say("guessed request IDs and claim IDs do not affect their owner")


def lost_token_response(leader, admin, identity):
    """The retry of `token create` succeeds, and creates no second token."""
    secret = b"leasehold_" + b"s" * 43
    first, second = (Connection(leader.client_address, tls=identity) for _ in range(2))
    command = wire.create_token(7, 1, first.welcome["log_time"], hashlib.sha256(secret).digest(), VICTIM, b"admin/ana")
    first.send(wire.request(1, wire.COMMAND, command))
    tokens = wait_for(lambda: admin.value(None, "token", "list"), 5, "the new token")
    first.close()
    answer = second.ask(wire.COMMAND, command, 5)
    assert (answer["kind"], wire.code_of(answer)) == ("outcome", None), "response to the retry"
    assert admin.value(None, "token", "list") == tokens, "tokens after the retry"
    Connection(leader.client_address, tls=identity, token=secret).close()
