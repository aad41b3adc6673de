"""A hostile gateway tries to gain rights through the channels of its connection, or to harm a node with them."""

import contextlib

import pytest

from harness import wire
from harness.access import WRONG, new_credential, set_rules
from harness.client import Connection
from harness.secure_cluster import SecureCluster

CREDENTIAL, MEMBER = 1, 2


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = SecureCluster(module_stage, nodes=1)
    cluster.start()
    set_rules(module_stage, cluster.admin, "client/worker* hold jobs/\nclient/gateway hold secret/\n")
    return cluster


@pytest.fixture(scope="module")
def secret(cluster):
    return new_credential(cluster.admin)[1].encode()


class Carrier(Connection):
    """A connection with channels."""

    def next_of(self, number):
        """The kind and body of the next frame, which must belong to this channel. None if the channel has ended."""
        kind, body = self.receive(20)
        assert kind == wire.CHANNEL, f"a frame of kind {kind} instead of one for channel {number}"
        found, action = wire.read_channel_header(body)
        assert found == number, "the channel of a frame"
        return None if action == wire.CHANNEL_CLOSE else self.receive(20)

    def result_of_hello(self, number):
        """The code with which the node has closed a channel; None if it has accepted it."""
        kind, body = self.next_of(number)
        if kind == wire.WELCOME:
            return None
        assert self.next_of(number) is None, "the frame after a refusal"
        return wire.read_connection_error(body)["code"]

    def open(self, number, method=0, proof=b""):
        self.send(wire.channel(number, wire.CHANNEL_OPEN, wire.client_hello(number, method=method, proof=proof)))
        return self.result_of_hello(number)

    def read(self, number, name):
        """The error code of a read; None if it succeeds."""
        self.send(wire.channel(number, wire.CHANNEL_DATA, wire.request(1, wire.GET, wire.get_body(name))))
        return wire.code_of(wire.read_answer(self.next_of(number)[1]))


def connect(cluster, identity=None):
    identity = identity or cluster.client_identity("gateway")
    return contextlib.closing(Carrier(cluster.nodes[1].client_address, tls=identity, timeout=20))


def test_channel_has_the_rights_of_its_credential_and_none_of_the_gateway(cluster, secret):
    with connect(cluster) as gateway:
        assert gateway.open(1) == "authentication", "a channel without a credential"
        assert gateway.open(2, CREDENTIAL, WRONG.encode()) == "authentication", "a channel with a wrong credential"
        assert gateway.open(3, CREDENTIAL, secret) is None, "a channel with a credential"
        assert (gateway.read(3, b"jobs/a"), gateway.read(3, b"secret/a")) == (None, "denied"), "reads in the channel"
        assert wire.code_of(gateway.ask(wire.GET, wire.get_body(b"jobs/a"), 20)) == "denied", "a read beside the channel"


def test_only_a_member_asserts_an_identity(cluster):
    for identity, expected in (
        (None, "authentication"),
        (cluster.identity, "authentication"),
        (f"{cluster.certs}/node-127.0.0.1", None),
    ):
        with connect(cluster, identity) as gateway:
            assert gateway.open(1, MEMBER, b"client/worker") == expected, f"an assertion by {identity}"


def test_credential_is_valid_only_on_the_connection_that_presented_it(cluster, secret):
    with connect(cluster) as gateway, connect(cluster) as thief:
        assert gateway.open(1, CREDENTIAL, secret) is None, "a channel with a credential"
        thief.send(wire.channel(1, wire.CHANNEL_DATA, wire.request(1, wire.STATUS)) + wire.channel(1, wire.CHANNEL_CLOSE))
        thief.send(wire.ping(1))
        assert thief.receive(20)[0] == wire.PONG, "the first frame for the other connection"
        assert gateway.read(1, b"jobs/a") is None, "a read in the channel"


def test_revocation_and_invalid_frame_end_only_their_channels(cluster, secret):
    credential, revoked = new_credential(cluster.admin, "client/worker-2")
    with connect(cluster) as gateway:
        for number, proof in enumerate((secret, secret, revoked.encode()), 1):
            assert gateway.open(number, CREDENTIAL, proof) is None, "a channel with a credential"
        gateway.send(wire.channel(2, wire.CHANNEL_DATA, wire.frame(wire.PING, bytes(8), checksum=1)))
        assert gateway.result_of_hello(2) == "checksum", "the end of a channel with an invalid frame"
        cluster.admin.value(None, "credential", "revoke", credential)
        assert gateway.result_of_hello(3) == "authentication", "the end of a channel with a revoked credential"
        assert gateway.read(1, b"jobs/a") is None, "a read in another channel"


def test_flood_of_wrong_credentials_leaves_the_connection_usable(cluster, secret):
    hello, count = wire.client_hello(1, method=CREDENTIAL, proof=WRONG.encode()), 800
    with connect(cluster) as gateway:
        gateway.send(b"".join(wire.channel(number, wire.CHANNEL_OPEN, hello) for number in range(10, 10 + count)))
        # Each refusal is a header, an error, and the header that closes the channel.
        frames = [gateway.receive(20) for _ in range(3 * count)]
        codes = [wire.read_connection_error(body)["code"] for kind, body in frames if kind == wire.CONNECTION_ERROR]
        assert len(codes) == count and set(codes) <= {"authentication", "not_ready", "too_many_connections"}, (
            f"the refusals: {set(codes)}"
        )
        assert gateway.open(1, CREDENTIAL, secret) is None, "a channel with a credential"
