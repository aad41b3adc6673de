"""Clients and nodes with a valid certificate send what Leasehold's own programs never would."""

import contextlib
import hashlib
import struct

import pytest

from harness import wire
from harness.certificates import refusal_of_proxy
from harness.client import Connection
from harness.cluster import Cluster
from harness.connections import MINUTE, greet
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for

VICTIM, ATTACKER = b"client/victim", b"client/eve"


@pytest.fixture(scope="module")
def node(module_stage):
    return SecureCluster(module_stage, nodes=1).start()


def connect(node, identity):
    return contextlib.closing(Connection(node.client_address, tls=identity, timeout=10))


@pytest.mark.parametrize("has_tls", [True, False], ids=["tls", "plaintext"])
def test_command_that_names_another_identity_never_reaches_the_log(stage, has_tls):
    # The node is new, because the log grows by itself while a lease is held.
    cluster = (SecureCluster if has_tls else Cluster)(stage, "new", nodes=1)
    leader = cluster.start()
    own = [(claim, b"", ATTACKER if has_tls else b"") for claim in range(1, 50)]
    last, _ = cluster.agree()
    with connect(leader, cluster.client_identity("eve") if has_tls else None) as connection:
        for command in (
            wire.acquire(7, 1, connection.welcome["log_time"], b"a", MINUTE, identity=VICTIM),
            wire.renew(own + [(50, b"", VICTIM)] + own),
        ):
            assert wire.code_of(connection.ask(wire.COMMAND, command, 10)) == "denied", "code for another identity"
    assert leader.status(10)["last"] == last, "last index of the log"


def test_client_cannot_act_for_others(node):
    assert refusal_of_proxy(node, node.cluster.client_identity("eve")) == "authentication", (
        "refusal of a client that acts for others"
    )


def usurping_frames(sender, receiver):
    """Messages with a higher term. Each would change the receiver if a member sent it."""
    term, last = receiver["term"] + 10, receiver["last"]
    header = struct.pack("<4Q24xQ", sender["id"], sender["incarnation"], receiver["id"], receiver["incarnation"], term)
    append = header + struct.pack("<B4Q", 5, last, receiver["term"], last + 1, 1)
    return [
        # A heartbeat, an entry, a vote request of a leadership transfer, a vote, and an acknowledgement.
        wire.frame(wire.RAFT_APPEND, append + struct.pack("<I", 0)),
        wire.frame(wire.RAFT_APPEND, append + struct.pack("<IBBHI4Q", 1, 1, 0, 0, 0, last + 1, term, MINUTE, 0)),
        wire.frame(wire.RAFT, header + struct.pack("<BQQB", 3, last + 1, term, 1)),
        wire.frame(wire.RAFT, header + struct.pack("<BB", 4, 1)),
        wire.frame(wire.RAFT, header + struct.pack("<BQQ", 6, last, 1)),
        # An order to start an election, a notice that the receiver was removed, and a chunk of a snapshot.
        wire.frame(wire.RAFT, header + b"\x08"),
        wire.frame(wire.RAFT, header + struct.pack("<BQQ", 9, last + 1, term)),
        wire.frame(wire.SNAPSHOT, header + struct.pack("<QQQIBQ", last + 100, term, 4096, 1, 1, 0) + bytes(64)),
    ]


def test_certificate_of_a_node_counts_only_for_its_own_id(stage):
    cluster = SecureCluster(stage)
    cluster.start()
    connection, (kind, body) = greet(cluster.nodes[1], f"{cluster.certs}/node-127.0.0.2", cluster.nodes[3].status(10))
    connection.close()
    assert kind == wire.CONNECTION_ERROR, "response to a node that greets as another one"
    assert wire.read_connection_error(body)["code"] == "authentication", "code of that response"


def test_removed_node_has_no_influence(stage):
    # With a long timeout, only an attack can change the term.
    cluster = SecureCluster(stage, election_timeout="2s")
    leader = cluster.start()
    removed = next(node for node in cluster.running if node is not leader)
    identity, sender = f"{cluster.certs}/node-{removed.host}", removed.status(10)
    cluster.agree()
    assert refusal_of_proxy(leader, identity) is None, "refusal of a member that acts for others"
    cluster.admin.value(None, "settings", "set", "automation", "off")
    cluster.admin.value(None, "node", "remove", str(removed.id), "--force")
    cluster.forget(removed)
    cluster.agree()
    for node in cluster.running:
        assert refusal_of_proxy(node, identity) == "not_ready", "refusal of a removed node that acts for others"
        before = node.status(10)
        # A node stops if a member says that the cluster needs a newer program.
        connection, (kind, _) = greet(node, identity, sender, levels=(99, 99))
        assert kind == wire.PEER_HELLO_ANSWER, "response to a removed node"
        # The response to the ping shows that the node has read everything before it.
        connection.send(b"".join(usurping_frames(sender, before)) + wire.peer_ping(1))
        while (frame := connection.receive(10))[0] != wire.PING:
            assert frame[0] != wire.CONNECTION_ERROR, f"a message was not well-formed: {frame[1]!r}"
        connection.close()
        assert node.status(10) == before, f"status of node {node.id} after the messages of a removed node"


def test_guessed_request_ids_and_claim_ids_do_not_affect_their_owner(node):
    with (
        connect(node, node.cluster.client_identity("victim")) as victim,
        connect(node, node.cluster.client_identity("eve")) as attacker,
    ):
        seen = victim.welcome["log_time"]
        first = wire.acquire(7, 1, seen, b"first", MINUTE, identity=VICTIM)
        claim = victim.ask(wire.COMMAND, first, 10)["claim"]
        waiter = attacker.ask(wire.COMMAND, wire.acquire(7, 1, seen, b"first", MINUTE, wait=MINUTE, identity=ATTACKER), 10)
        assert waiter["status"]["state"] == "waiting", "state of an acquire with the request ID of another identity"
        stolen = attacker.ask(wire.COMMAND, wire.transfer(8, 1, seen, claim, waiter["claim"], ATTACKER), 10)
        assert wire.code_of(stolen) == "claim_unknown", "code of a transfer of another identity's claim"
        for sequence in (1, 2):
            answer = attacker.ask(wire.COMMAND, wire.cancel(9, sequence, seen, (7, sequence), b"first", ATTACKER), 10)
            assert answer["outcome"] == "cancelled", "outcome of a cancel"
        for command in (first, wire.acquire(7, 2, seen, b"second", MINUTE, identity=VICTIM)):
            assert victim.ask(wire.COMMAND, command, 10)["status"]["state"] == "holding", "state of the victim's claim"


def test_retry_of_credential_create_creates_no_second_credential(node):
    secret, admin, identity = b"leasehold_" + b"s" * 43, node.cluster.admin, node.cluster.identity
    with connect(node, identity) as first:
        command = wire.create_credential(7, 1, first.welcome["log_time"], hashlib.sha256(secret).digest(), VICTIM, b"admin/ana")
        first.send(wire.request(1, wire.COMMAND, command))
        credentials = wait_for(lambda: admin.value(None, "credential", "list"), 20, "the new credential")
    with connect(node, identity) as second:
        answer = second.ask(wire.COMMAND, command, 10)
    assert (answer["kind"], wire.code_of(answer)) == ("outcome", None), "response to the retry"
    assert admin.value(None, "credential", "list") == credentials, "credentials after the retry"
    Connection(node.client_address, tls=identity, credential=secret, timeout=10).close()
