"""Hostile clients and servers beside a cluster with TLS. OpenSSL and Python's `ssl` act as these peers."""

import contextlib
import datetime
import os
import pathlib
import shutil
import socket
import ssl

import pytest

from harness import processes
from harness.certificates import der
from harness.client import Closed, Connection, ConnectionRefusedByNode, secure, tls_context
from harness.connections import Impostor
from harness.secure_cluster import SecureCluster
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.tls import create, sign

#: More than the port for nodes accepts at the same time.
STRANGERS = 150
#: In seconds: the TTL of `run`, and the lifetime of a certificate that expires after it.
TTL, VALIDITY = 15, 17


@contextlib.contextmanager
def unchanged_leader(cluster):
    """Checks that the leader stays. The cluster needs a long election timeout, so that a busy machine does not replace it."""
    leader = cluster.ready()
    term = leader.status(10)["term"]
    yield leader
    status = leader.status(10)
    assert (status["role"], status["term"]) == ("leader", term), "role and term of the leader after the attacks"


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = SecureCluster(module_stage, election_timeout="2s")
    cluster.start()
    return cluster


@pytest.fixture
def leader(cluster):
    """The leader, which must still lead after the test."""
    with unchanged_leader(cluster) as leader:
        yield leader


@pytest.fixture(scope="module")
def foreign(module_stage):
    """The certificates of another cluster."""
    return create(module_stage, "foreign")


@pytest.fixture
def stranger(stage, cluster, foreign):
    """An identity of the other cluster, which trusts this one."""
    folder = shutil.copytree(f"{foreign}/admin-ana", f"{stage.directory}/stranger")
    shutil.copy(f"{cluster.certs}/ca.crt", folder)
    return folder


# Hostile clients


def fake_authority(name, issuer):
    """A CA with an RSA key of 16,384 bits, in PEM format (X.690). Key and signature are random."""

    def named(text):
        return der(0x30, der(0x31, der(0x30, b"\x06\x03\x55\x04\x03", der(0x0C, text.encode()))))

    number = b"\x00\xff" + os.urandom(2046) + b"\x01"
    algorithm = der(0x30, b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x0b\x05\x00")
    key = der(
        0x30,
        der(0x30, b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00"),
        der(0x03, b"\x00", der(0x30, der(0x02, number), der(0x02, number))),
    )
    constraints = der(0xA3, der(0x30, der(0x30, b"\x06\x03\x55\x1d\x13", der(0x04, der(0x30, b"\x01\x01\xff")))))
    certificate = der(
        0x30,
        b"\xa0\x03\x02\x01\x02\x02\x01\x05",
        algorithm,
        named(issuer),
        der(0x30, der(0x17, b"200101000000Z"), der(0x17, b"490101000000Z")),
        named(name),
        key,
        constraints,
    )
    return ssl.DER_cert_to_PEM_cert(der(0x30, certificate, algorithm, der(0x03, b"\x00", number)))


def refusal(node, identity):
    """How a connection is refused: the code of the node's error, or `closed` without one."""
    try:
        Connection(node.client_address, tls=identity, timeout=10).close()
    except ConnectionRefusedByNode as error:
        return error.code
    except (Closed, ConnectionError, ssl.SSLError):
        return "closed"
    return "accepted"


@pytest.mark.parametrize("count, expected", [(0, "authentication"), (1, "closed"), (20, "closed")])
def test_chain_of_expensive_keys_is_refused_without_checking_it(leader, stranger, count, expected):
    with open(f"{stranger}/tls.crt", "a", encoding="utf-8") as file:
        file.write("".join(fake_authority(f"CA {index}", f"CA {index + 1}") for index in range(count)))
    context, began = tls_context(stranger), boot_time()
    for _ in range(20):
        assert refusal(leader, context) == expected, f"refusal with {count} fake CAs"
    say(f"20 refusals with {count} fake CAs took {milliseconds(boot_time() - began)}")


def test_unknown_rsa_key_is_refused_with_a_reason(leader, stranger):
    files = ["-keyout", f"{stranger}/tls.key", "-out", f"{stranger}/tls.crt"]
    status, _, error = processes.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=a", *files], 60)
    assert status == 0, f"exit status of openssl req ({error})"
    assert refusal(leader, stranger) == "authentication", "refusal of an unknown RSA key"


@pytest.mark.parametrize(
    "header, length",
    [(b"", 0), (b"\x17\x03\x03\x00\x20", 32), (b"\x17\x03\x03\x40\x00", 50), (b"", 500)],
    ids=["cut", "damaged-record", "half-record", "noise"],
)
def test_broken_stream_ends_only_its_own_connection(cluster, leader, header, length):
    identity = cluster.client_identity("worker")
    connection = Connection(leader.client_address, tls=identity, timeout=10)
    # The socket below TLS. Nothing announces the end of the stream.
    with socket.socket(fileno=connection.socket.detach()) as plain:
        plain.settimeout(10)
        plain.sendall(header + os.urandom(length))
        # This fails if the node has already reset the connection.
        with contextlib.suppress(OSError):
            plain.shutdown(socket.SHUT_WR)
        with contextlib.suppress(ConnectionResetError):
            while plain.recv(1 << 16):
                pass
    Connection(leader.client_address, tls=identity, timeout=10).close()


def test_refused_connections_that_stay_open_do_not_keep_a_member_out(stage):
    cluster = SecureCluster(stage, election_timeout="2s")
    cluster.start()
    context = tls_context(cluster.client_identity("worker"), "leasehold-peer")
    with unchanged_leader(cluster) as leader, contextlib.ExitStack() as held:
        member = next(node for node in cluster.running if node is not leader)
        member.kill()
        for _ in range(STRANGERS):
            for node in cluster.running:
                host, port = node.peer_address.split(":")
                with contextlib.suppress(OSError):
                    held.enter_context(secure(socket.create_connection((host, int(port)), 2), host, context))
        began = boot_time()
        member.start()
        cluster.ready()
        say(f"a member was back after {milliseconds(boot_time() - began)}")


# Hostile servers


def test_client_sends_nothing_to_an_impostor_and_uses_the_other_nodes(cluster, foreign):
    cluster.admin.value(None, "acquire", "kept", "--ttl", "1h")
    with Impostor(f"{foreign}/node-127.0.0.1") as server:
        cluster.line(cluster.identity, server.address).failure(78, "untrusted_node", "get", "kept")
        line = cluster.line(cluster.identity, f"{server.address},{cluster.endpoints}")
        assert len(line.value(None, "get", "kept")["holders"]) == 1, "number of holders"
    assert server.received == b"", "what a client has sent to an impostor"


def test_client_sends_nothing_to_an_impostor_at_the_address_of_the_leader(stage, foreign):
    cluster = SecureCluster(stage, election_timeout="2s")
    cluster.start()
    cluster.stop()
    # From now on, the nodes listen at other ports than they advertise.
    advertised = {node: node.client_address for node in cluster.nodes.values()}
    for node in advertised:
        node.start(listen_client=node.http_address)
        node.client_address = node.http_address
    leader = cluster.ready()
    # The followers learn the leader's address from the log.
    cluster.agree()
    follower, other = (node for node in cluster.running if node is not leader)
    line = cluster.line(cluster.identity, f"{follower.client_address},{other.client_address}")
    for certs in (foreign, cluster.certs):
        with Impostor(f"{certs}/node-{leader.host}", advertised[leader]) as server:
            # A benchmark dials the leader. A follower forwards its requests while that fails.
            status, _, error = line.run("bench", "cycle", "--connections", "1", "--duration", "2s")
        assert status == 0, f"exit status of bench without a direct path to the leader ({error.strip()})"
        assert server.connections > 0, "the client was not directed to the leader"
        assert bool(server.received) == (certs != foreign), f"whether a certificate in {certs} has passed for the leader"


@pytest.mark.nightly
def test_run_keeps_its_lease_beside_an_impostor_and_through_a_failover_with_an_expired_node(stage, foreign):
    """The connections of node 1 end with its certificate. Without it and the leader, three of five nodes remain."""
    cluster = SecureCluster(stage, nodes=5)
    end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=VALIDITY)
    names, period = "leasehold:node/127.0.0.1,IP:127.0.0.1", ("20200101000000Z", end.strftime("%Y%m%d%H%M%SZ"))
    sign(cluster.certs, f"{cluster.certs}/node-127.0.0.1", names, *period, "serverAuth,clientAuth")
    cluster.start()
    assert " warning certificate_expires " in cluster.nodes[1].said(), "node 1 does not warn that its certificate expires"
    identity = cluster.client_identity("worker")
    line = cluster.line(identity)
    tenure = line.value(None, "acquire", "kept", "--ttl", "1h")
    started, finished = (pathlib.Path(stage.directory, name) for name in ("run-started", "run-finished"))
    with Impostor(f"{foreign}/node-127.0.0.1") as server:
        script = f"touch {started}; until [ -e {finished} ]; do sleep 0.2; done"
        running = processes.start(
            [line.binary, "run", "running", "--ttl", f"{TTL}s", "--", "sh", "-c", script],
            env=cluster.line(identity, f"{server.address},{cluster.endpoints}").environment,
        )
        wait_for(started.exists, 20, "the start of the command")
        renewed_by = boot_time() + TTL
        wait_for(lambda: datetime.datetime.now(datetime.timezone.utc) > end, VALIDITY + 5, "the end of a certificate")
        (leader,) = wait_for(lambda: {(cluster.nodes[2].status() or {}).get("leader")} - {None, 1}, 15, "a leader beside node 1")
        cluster.nodes[leader].kill()
        began = boot_time()
        line.value(None, "acquire", "after", "--ttl", "1h", "--timeout", "25s")
        say(f"with an expired node, the next leader granted a lease after {milliseconds(boot_time() - began)}")
        wait_for(lambda: boot_time() > renewed_by, TTL, "the end of the first TTL")
        finished.touch()
        assert running.wait(timeout=30) == 0, "exit status of run"
    assert server.connections > 0, "run has not tried its first endpoint"
    assert server.received == b"", "what run has sent to an impostor"
    assert line.value(None, "release", "kept", "--claim", tenure["claim"])["released"] is True, "release"
