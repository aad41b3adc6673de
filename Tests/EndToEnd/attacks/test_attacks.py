"""Hostile peers at the ports of a cluster with TLS. OpenSSL and Python's `ssl` act as these peers."""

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
from harness.client import Closed, Connection, ConnectionRefusedByNode, secure
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.connections import Impostor
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.tls import add, create, sign

#: How long the certificate of node 1 is valid, in seconds.
VALIDITY = 30
#: More than the port for nodes accepts at the same time.
STRANGERS = 150


@pytest.mark.timeout(180)
def test_attacks(stage):
    """Strangers, expensive certificates, broken streams and expired nodes do not disturb a cluster."""
    folder = create(stage, "certs")
    identity = add(stage, folder, "client", "worker")
    end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=VALIDITY)
    names = "leasehold:node/1,IP:127.0.0.1"
    sign(folder, f"{folder}/node-1", names, "20200101000000Z", end.strftime("%Y%m%d%H%M%SZ"), "serverAuth,clientAuth")
    cluster = Cluster(stage, "attacked", identity=identity, tls=f"{folder}/node-{{id}}")
    cluster.start()
    assert " warning certificate_expires " in cluster.nodes[1].said(), "node 1 does not warn that its certificate expires"
    line = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=identity)
    tenure = line.value(None, "acquire", "kept", "--ttl", "300s")
    with untrusted_endpoint(stage, cluster, identity):
        disturb(stage, cluster, folder, identity)
        misdirected_client(stage)
        expired_node(cluster, line, end)
    assert line.value(None, "release", "kept", "--claim", tenure["claim"])["released"] is True, "release"
    no_secrets(cluster, folder)
    no_libraries_beside_the_program(stage)


def disturb(stage, cluster, folder, identity):
    """The leader stays during all attacks."""
    leader = cluster.leader()
    term = leader.status()["term"]
    expensive_certificates(stage, cluster, folder)
    broken_streams(cluster, identity)
    impostor(stage, cluster, identity)
    strangers(cluster, identity)
    administrators(stage, cluster, folder)
    status = leader.status()
    assert (status["role"], status["term"]) == ("leader", term), "role and term of the leader after the attacks"


# Certificates that nobody could sign, in DER (X.690)


def fake_authority(name, issuer):
    """A CA with an RSA key of 16,384 bits, in PEM format. Key and signature are random."""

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


def refusal(connect):
    """How a connection is refused: the code of the node's error, or `closed` without one."""
    try:
        connect().close()
    except ConnectionRefusedByNode as error:
        return error.code
    except (Closed, OSError):
        return "closed"
    return "accepted"


def expensive_certificates(stage, cluster, folder):
    """Keys and chains that would take long to check are refused without checking them."""
    other = create(stage, "strangers", "--nodes", "1")
    stranger = f"{stage.directory}/expensive"
    shutil.copytree(f"{other}/admin-ana", stranger)
    shutil.copy(f"{folder}/ca.crt", stranger)
    address = cluster.leader().client_address
    with open(f"{other}/admin-ana/tls.crt", encoding="utf-8") as file:
        own = file.read()
    times = {}
    for count, expected in ((0, "authentication"), (1, "closed"), (20, "closed")):
        with open(f"{stranger}/tls.crt", "w", encoding="utf-8") as file:
            file.write(own + "".join(fake_authority(f"CA {index}", f"CA {index + 1}") for index in range(count)))
        began = boot_time()
        for _ in range(20):
            assert refusal(lambda: Connection(address, tls=stranger)) == expected, f"refusal with {count} fake CAs"
        times[count] = boot_time() - began
    status, _, error = processes.run(
        [
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "rsa:2048",
            "-nodes",
            "-subj",
            "/CN=a",
            "-keyout",
            f"{stranger}/tls.key",
            "-out",
            f"{stranger}/tls.crt",
        ],
        20,
    )
    assert status == 0, f"exit status of openssl req ({error})"
    assert refusal(lambda: Connection(address, tls=stranger)) == "authentication", "refusal of an unknown RSA key"
    say(f"20 refusals of a stranger take {milliseconds(times[0])}, and with 80 KB of fake CAs {milliseconds(times[20])}")


def broken_streams(cluster, identity):
    """Cut streams, damaged records and half records end their own connection at most."""
    address = cluster.addresses[1]
    for data in (b"", b"\x17\x03\x03\x00\x20" + os.urandom(32), b"\x17\x03\x03\x40\x00" + os.urandom(50), os.urandom(500)):
        connection = Connection(address, tls=identity)
        # The socket below TLS. Nothing announces the end of the stream.
        plain = socket.socket(fileno=connection.socket.detach())
        plain.settimeout(3)
        plain.sendall(data)
        plain.shutdown(socket.SHUT_WR)
        while True:
            try:
                if not plain.recv(1 << 16):
                    break
            except ConnectionResetError:
                break
        plain.close()
    Connection(address, tls=identity).close()


def impostor(stage, cluster, identity):
    """A client does not talk to a server that another CA has signed, and finds the others."""
    with Impostor(f"{stage.directory}/strangers/node-1") as server:
        CommandLine(stage.binary, server.address, LEASE_TLS=identity).failure(78, "untrusted_node", "get", "kept")
        line = CommandLine(stage.binary, f"{server.address},{cluster.endpoints}", LEASE_TLS=identity)
        assert len(line.value(None, "get", "kept")["holders"]) == 1, "number of holders"
    assert server.received == b"", "what a client has sent to an impostor"
    say("clients send nothing to an impostor, and use the other nodes")


@contextlib.contextmanager
def untrusted_endpoint(stage, cluster, identity):
    """`run` keeps its lease during the block, although its first endpoint is an impostor. The block outlasts the TTL."""
    started, finished = (pathlib.Path(stage.directory, name) for name in ("run-started", "run-finished"))
    with Impostor(f"{create(stage, 'impostors', '--nodes', '1')}/node-1") as server:
        line = CommandLine(stage.binary, f"{server.address},{cluster.endpoints}", LEASE_TLS=identity)
        script = f"touch {started}; until [ -e {finished} ]; do sleep 0.2; done"
        running = processes.start([line.binary, "run", "running", "--ttl", "15s", "--", "sh", "-c", script], env=line.environment)
        wait_for(started.exists, 10, "the start of the command")
        yield
        finished.touch()
        assert running.wait(timeout=20) == 0, "exit status of run"
        processes.forget(running)
    assert server.connections > 0, "run has not tried its first endpoint"
    assert server.received == b"", "what run has sent to an impostor"
    say("run has kept its lease over TLS, beside an impostor and an expired node")


def misdirected_client(stage):
    """A client that is directed to the leader sends nothing to another node at that address."""
    members = create(stage, "members")
    cluster = Cluster(stage, "misdirected", identity=f"{members}/admin-ana", tls=f"{members}/node-{{id}}", election_timeout="2s")
    # The members list the HTTP addresses, which no node uses here, as their addresses for clients.
    listed = ",".join(f"{node.id}={node.peer_address}/{node.http_address}" for node in cluster.nodes.values())
    leader = cluster.start(cluster=listed)
    follower, other = (node for node in cluster.running if node is not leader)
    line = CommandLine(stage.binary, f"{follower.client_address},{other.client_address}", LEASE_TLS=cluster.identity)
    for shown in (other, leader):
        with Impostor(f"{members}/node-{shown.id}", leader.http_address) as server:
            # A follower forwards the requests of a client that cannot reach the leader.
            status, _, error = line.run("run", "a", "--", "true")
        assert status == 0, f"exit status of run without a direct path to the leader ({error.strip()})"
        assert server.connections > 0, "the client was not directed to the leader"
        assert bool(server.received) == (shown is leader), f"whether node {shown.id} has passed for node {leader.id}"
    cluster.stop()
    say("a client sends nothing to another node at the address of the leader")


def strangers(cluster, identity):
    """Refused connections that stay open do not keep a member out."""
    member = next(node for node in cluster.running if node is not cluster.leader() and node.id != 1)
    member.kill()
    held = []
    for _ in range(STRANGERS):
        for node in cluster.running:
            host, port = node.peer_address.split(":")
            try:
                held.append(secure(socket.create_connection((host, int(port)), 2), host, identity, "leasehold-peer"))
            except OSError:
                pass
    began = boot_time()
    member.start()
    cluster.ready()
    for connection in held:
        connection.close()
    say(f"a member was back after {milliseconds(boot_time() - began)}, next to {len(held)} refused connections")


def administrators(stage, cluster, folder):
    """The owner of the CA key can always make another administrator. Nodes are no clients."""
    CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=f"{folder}/node-2").failure(77, "denied", "acquire", "a")
    first = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=f"{folder}/admin-ana")
    second = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=add(stage, folder, "admin", "bea"))
    second.value(None, "rights", "block", "admin/ana")
    first.failure(77, "unauthenticated", "rights", "show")
    third = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=add(stage, folder, "admin", "cid"))
    third.value(None, "rights", "unblock", "admin/ana")
    wait_for(lambda: first.run("rights", "show")[0] == 0, 5, "an answer to the administrator that was blocked")


def expired_node(cluster, line, end):
    """Established connections survive the end of a certificate, and so does the cluster without its leader."""
    left = (end - datetime.datetime.now(datetime.timezone.utc)).total_seconds()
    wait_for(lambda: datetime.datetime.now(datetime.timezone.utc) > end, max(left, 0) + 5, "the end of a certificate")
    # Node 1 may lead, but no new connection can ask it.
    leader = cluster.nodes[wait_for(lambda: (cluster.nodes[2].status() or {}).get("leader"), 15, "a leader")]
    leader.kill()
    began = boot_time()
    line.value(None, "acquire", "after", "--ttl", "5s")
    say(f"with an expired node, the next leader granted a lease after {milliseconds(boot_time() - began)}")
    if leader.id == 1:
        leader.start()
        assert leader.exit_within(5) == 78, "exit status of a node whose certificate has expired"


def no_secrets(cluster, folder):
    """No log and no data file contains a private key."""
    keys = []
    for name in os.listdir(folder):
        path = f"{folder}/{name}/tls.key"
        if os.path.exists(path):
            with open(path, "rb") as file:
                keys.append(file.read().splitlines()[1])
    for directory, _, names in os.walk(cluster.directory):
        for name in names:
            with open(f"{directory}/{name}", "rb") as file:
                content = file.read()
            assert b"PRIVATE KEY" not in content and not any(key in content for key in keys), f"{name} contains a key"


def no_libraries_beside_the_program(stage):
    """The loader never looks in the folder of the program, where another user may be able to create files."""
    command = [stage.binary, "cert", "create", f"{stage.directory}/loaded", "--nodes", "1", "--admin", "ana"]
    _, _, trace = processes.run(command, 20, env=os.environ | {"LD_DEBUG": "libs"})
    tried = {os.path.dirname(line.partition("trying file=")[2]) for line in trace.splitlines() if "trying file=" in line}
    assert "libssl.so" in trace and tried, "the loader has not reported its search"
    assert os.path.dirname(os.path.realpath(stage.binary)) not in tried, "the loader searches the folder of the program"
