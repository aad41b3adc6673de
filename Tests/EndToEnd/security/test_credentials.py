"""Credentials identify clients that have no certificate."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import tempfile
import time

import pytest

from harness import network, processes, wire
from harness.access import WRONG, new_credential, refusal, watch
from harness.client import Closed, Connection
from harness.cluster import Cluster
from harness.command_line import CommandLine, check_documented
from harness.connections import MINUTE, greet
from harness.gateway import API, Caller, paused
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for
from harness.workload import SDKLoad


def start(stage, **options):
    cluster = SecureCluster(stage, "credentials", **options)
    os.makedirs(trust_of(cluster))
    shutil.copy(f"{cluster.certs}/ca.crt", trust_of(cluster))
    cluster.start()
    return cluster


def trust_of(cluster):
    """A certificate folder that has only the CA."""
    return f"{cluster.certs}-trust"


@pytest.fixture(scope="module")
def cluster(module_stage):
    return start(module_stage, http=True, audit=f"{module_stage.directory}/credentials/{{id}}.audit")


@pytest.fixture
def secret(cluster):
    """A new credential of client/worker, which all nodes know."""
    _, secret = new_credential(cluster.admin)
    cluster.agree()
    return secret


def credential_file(stage, text):
    descriptor, path = tempfile.mkstemp(".credential", dir=stage.directory)
    with open(descriptor, "w", encoding="utf-8") as file:
        file.write(text + "\n")
    return path


def client(cluster, secret, endpoints=None):
    """A command line that uses a credential and no certificate."""
    return cluster.line(trust_of(cluster), endpoints, LEASEHOLD_CREDENTIAL_FILE=credential_file(cluster.stage, secret))


def decided(ask):
    """Repeats a question while its code is `not_ready`. A node cannot judge an unknown credential during an election."""
    return wait_for(lambda: (code := ask()) != "not_ready" and [code], 30, "a node that has a leader")[0]


def verdict(node, secret):
    """The code with which a node refuses a credential; None if it accepts it."""
    return decided(lambda: refusal(node.client_address, tls=trust_of(node.cluster), credential=secret.encode()))


# Valid credentials


def test_new_credential_identifies_its_client_at_every_node(cluster):
    _, secret = new_credential(cluster.admin)
    worker = client(cluster, secret)
    claim = worker.value(None, "acquire", "jobs/new", "--ttl", "1h")["claim"]
    for node in cluster.running:
        assert verdict(node, secret) is None, "refusal of a new credential"
    worker.value(None, "renew", "jobs/new", "--claim", claim)


def test_swift_library_works_with_a_credential(cluster, secret):
    SDKLoad(client(cluster, secret), "cycle").start().finish()


def test_list_has_the_identity_the_creator_and_the_note(cluster):
    identifier, _ = new_credential(cluster.admin)
    listed = [credential for credential in check_documented(cluster.admin, "credential list") if credential["id"] == identifier]
    expected = [("client/worker", "admin/ana", "for a test")]
    assert [(credential["identity"], credential["creator"], credential["note"]) for credential in listed] == expected, (
        "listed credentials"
    )


def test_client_cannot_manage_credentials(cluster):
    identifier, secret = new_credential(cluster.admin)
    for words in (["create", "client/a"], ["list"], ["revoke", identifier]):
        client(cluster, secret).failure(77, "denied", "credential", *words)


@pytest.mark.parametrize("identity", ["admin/ana", "node/127.0.0.1", "worker", "cn/a", "client/*", "client/a manage"])
def test_only_clients_get_credentials(cluster, identity):
    cluster.admin.failure(64, "usage", "credential", "create", identity)


def test_credential_expires_on_open_connections_and_for_new_ones(cluster):
    created = cluster.admin.value(None, "credential", "create", "client/worker", "--ttl", "20s")
    node, secret = cluster.nodes[1], created["secret"]
    caller = Caller(node.http_address, tls=trust_of(cluster), credential=secret)
    (listed,) = [
        credential for credential in cluster.admin.value(None, "credential", "list") if credential["id"] == created["id"]
    ]
    assert 20_000 <= listed["expires_at_ms"] - listed["created_at_ms"] <= 21_000, "lifetime in the list"
    # The first connection ends in the last quarter, so that a client can present a new credential.
    for ends_at_ms in (listed["expires_at_ms"] - 5_000, listed["expires_at_ms"]):
        caller.get(f"{API}lease/a")
        connection = Connection(node.client_address, tls=trust_of(cluster), credential=secret.encode(), timeout=10)
        with pytest.raises(Closed):
            while True:
                connection.receive(30)
        assert time.time() * 1_000 >= ends_at_ms, "the connection has ended early"
    assert "has expired" in client(cluster, secret, node.client_address).failure(77, "unauthenticated", "list")["message"]
    caller.get("/metrics", 401)
    wait_for(lambda: caller.ask("GET", f"{API}lease/a")[0] == 401, 10, "the refusal of a read")


@pytest.mark.nightly
def test_holder_and_watch_continue_with_a_replaced_credential_when_the_old_one_expires(cluster, secret):
    worker = client(cluster, cluster.admin.value(None, "credential", "create", "client/worker", "--ttl", "8s")["secret"])
    holder = processes.start([worker.binary, "run", "jobs/rotated", "--ttl", "5s", "--", "sleep", "16"], env=worker.environment)
    watching = watch(worker, "jobs/rotated")
    os.replace(credential_file(cluster.stage, secret), worker.environment["LEASEHOLD_CREDENTIAL_FILE"])
    assert holder.wait(40) == 0, "exit status of the holder"
    assert '"released"' in watching.stdout.readline(), "next event of the watch"


# Wrong credentials


def test_error_does_not_repeat_a_secret_that_was_given_as_a_path(cluster):
    status, output, error = cluster.admin.run("list", "--credential-file", WRONG)
    assert status == 78 and "save it in a file" in error and WRONG not in output + error


def test_every_node_refuses_a_wrong_credential(cluster):
    client(cluster, WRONG).failure(77, "unauthenticated", "list")
    for node in cluster.running:
        assert verdict(node, WRONG) == "authentication", "refusal of a wrong credential"


def test_every_node_refuses_a_client_without_certificate_or_credential(cluster):
    for address in cluster.addresses:
        assert refusal(address, tls=trust_of(cluster)) == "authentication", "refusal without a certificate or credential"


def test_empty_or_missing_credential_file_is_an_error(cluster, secret):
    client(cluster, "").failure(78, "certificate_invalid", "list")
    client(cluster, secret).failure(78, "certificate_invalid", "list", "--credential-file", "/nowhere")


def check_no_secret(secret, text):
    assert secret[len("leasehold_") : -1] not in text, f"an output contains the secret of a credential: {text}"


def refusal_of(node, secret, data):
    """Sends a first frame that must be refused. Returns the code."""
    with contextlib.closing(Connection(node.client_address, tls=trust_of(node.cluster), greet=False, timeout=10)) as connection:
        connection.send(data)
        kind, body = connection.receive(10)
    assert kind == wire.CONNECTION_ERROR, f"response to {data[:80]!r}"
    check_no_secret(secret, repr(body))
    return wire.read_connection_error(body)["code"]


def send_malformed_credentials(cluster, secret):
    node, valid = cluster.leader(), secret.encode()
    for credential in (b"", valid[:-1], valid + b"\n", valid + b"\0", b"\xff" + valid, valid.ljust(4_096, b"x")):
        code = decided(lambda: refusal_of(node, secret, wire.client_hello(7, method=1, proof=credential)))
        assert code == "authentication", f"refusal of a malformed credential of {len(credential)} bytes"


def send_malformed_hellos(cluster, secret):
    node, valid = cluster.leader(), secret.encode()
    for data in (
        wire.client_hello(7, method=1, proof=valid.ljust(4_097, b"x")),
        wire.frame(wire.CLIENT_HELLO, valid),
        valid,
        *(wire.client_hello(7, method=method, proof=valid) for method in (0, 2, 9)),
    ):
        refusal_of(node, secret, data)


def send_misplaced_credentials_over_http(cluster, secret):
    for path, fields, status in (
        (f"{API}leases?token={secret}", {}, 401),
        (f"{API}leases?token={secret}", {"Authorization": f"Bearer {secret}"}, 400),
        (f"{API}leases", {"Authorization": f"Basic {secret}"}, 401),
        (f"{API}leases", {"Authorization": f"Bearer {secret}x"}, 401),
        (f"{API}leases", {"Authorization": f"Bearer {secret}", "X_Consul_Token": WRONG}, 400),
    ):
        found, value = Caller(cluster.leader().http_address, tls=trust_of(cluster)).ask("GET", path, **fields)
        assert found == status, f"status of a request with a misplaced credential in {list(fields) or 'the URL'}"
        check_no_secret(secret, str(value))


def use_damaged_credential_files(cluster, secret):
    for text in (f"{secret}x", f"{secret} {secret}", secret * 100):
        status, output, error = client(cluster, text).run("list")
        assert status in (77, 78), f"a damaged credential file leads to exit status {status}"
        check_no_secret(secret, output + error)


MISTAKES = [send_malformed_credentials, send_malformed_hellos, send_misplaced_credentials_over_http, use_damaged_credential_files]


@pytest.mark.parametrize("mistake", MISTAKES)
def test_damaged_or_misplaced_credential_is_refused_and_not_repeated(cluster, secret, mistake):
    mistake(cluster, secret)


def test_no_output_file_or_process_shows_a_secret(stage, cluster, secret):
    admin, worker = cluster.admin, client(cluster, secret)
    worker.value(None, "acquire", "jobs/secret", "--ttl", "1h")
    verdict(cluster.leader(), WRONG)
    for mistake in MISTAKES:
        mistake(cluster, secret)

    def audit():
        return "".join(path.read_text() for path in pathlib.Path(cluster.directory).glob("*.audit"))

    wait_for(lambda: all(word in audit() for word in ("create_credential", '"connect"')), 20, "credentials in the audit log")
    for words in (["status"], ["credential", "list"]):
        check_no_secret(secret, admin.table(*words) + str(admin.value(None, *words)))
    for node in cluster.running:
        check_no_secret(secret, Caller(node.http_address, tls=cluster.identity).get("/metrics"))
    backup = f"{stage.directory}/credentials.backup"
    admin.value(None, "backup", "save", backup)
    watching = watch(worker, "jobs/secret")
    texts = [f"/proc/{watching.pid}/cmdline", f"/proc/{watching.pid}/environ", backup]
    texts += [f"{place}/{name}" for place, _, names in os.walk(cluster.directory) for name in names]
    assert len(texts) > 9, f"too few files to search: {texts}"
    for path in texts:
        # A node deletes old segments and snapshots at any time.
        with contextlib.suppress(FileNotFoundError):
            content = pathlib.Path(path).read_bytes()
            for part in (secret[len("leasehold_") : -1], WRONG):
                assert part.encode() not in content, f"{path} contains the secret of a credential"


# Revocation


def test_unknown_credential_cannot_be_revoked(cluster):
    cluster.admin.failure(66, "not_found", "credential", "revoke", "999999999")


def test_revocation_ends_the_connections_at_all_nodes(cluster):
    identifier, secret = new_credential(cluster.admin)
    cluster.agree()
    connections = [
        Connection(address, tls=trust_of(cluster), credential=secret.encode(), timeout=10) for address in cluster.addresses
    ]
    for connection in connections:
        code = decided(lambda: wire.code_of(connection.ask(wire.WATCH, wire.watch_body(b"jobs/"), 10)))
        assert code is None, "refusal of a watch"
    result = check_documented(cluster.admin, "credential revoke", identifier)
    assert result["unconfirmed_nodes"] == [], "nodes that have not confirmed the revocation"
    for connection in connections:
        while (frame := connection.receive(10))[0] != wire.CONNECTION_ERROR:
            pass
        error = wire.read_connection_error(frame[1])
        assert error["code"] == "authentication" and "revoked" in error["message"], f"a watch has ended with {error}"
        with contextlib.suppress(Closed), contextlib.closing(connection):
            pytest.fail(f"a connection continues after its end: {connection.receive(10)}")
    for node in cluster.running:
        assert verdict(node, secret) == "authentication", "refusal of a revoked credential"


def test_lease_of_a_revoked_credential_runs_to_its_deadline(cluster):
    identifier, secret = new_credential(cluster.admin)
    worker = client(cluster, secret)
    claim = worker.value(None, "acquire", "jobs/kept", "--ttl", "1h")["claim"]
    cluster.admin.value(None, "credential", "revoke", identifier)
    worker.failure(77, "unauthenticated", "renew", "jobs/kept", "--claim", claim)
    assert cluster.admin.value(None, "get", "jobs/kept")["holders"][0]["claim"] == claim, "holder after the revocation"


@pytest.mark.nightly
def test_releases_take_effect_although_their_connections_have_closed(cluster, secret):
    """A turn serves fewer requests than this, so the others wait until their connections are gone."""
    node = cluster.leader()
    callers = [Caller(node.http_address, tls=trust_of(cluster), credential=secret) for _ in range(300)]
    leases = [caller.post("acquire", name=f"jobs/closed/{number}", ttl="1h") for number, caller in enumerate(callers)]
    with paused(node):
        for caller, lease in zip(callers, leases):
            caller.send("POST", API + "release", {"name": lease["name"], "claim": lease["claim"]})
            caller.connection.close()
    wait_for(lambda: not cluster.admin.value(None, "list", "jobs/closed/"), 30, "all releases")
    assert "could read" not in pathlib.Path(node.log).read_text()


# Nodes that lag


def test_node_that_was_stopped_accepts_a_new_credential_and_refuses_a_revoked_one(stage):
    cluster = start(stage)
    leader = cluster.leader()
    follower, other = (node for node in cluster.running if node is not leader)
    old, old_secret = new_credential(cluster.admin, "client/old")
    assert verdict(follower, old_secret) is None, "refusal before the stop"
    # The stopped node comes last, so that it does not use up the timeout of the revocation.
    admin = cluster.line(cluster.identity, ",".join(node.client_address for node in (leader, other, follower)))
    os.kill(follower.pid, signal.SIGSTOP)
    try:
        _, secret = new_credential(admin, "client/new")
        status, output, _ = admin.run("credential", "revoke", old, "--timeout", "4s", "-o", "json")
        assert status == 76, "exit status of a revocation that is not confirmed"
        assert json.loads(output)["unconfirmed_nodes"] == [follower.id], "nodes that have not confirmed the revocation"
    finally:
        os.kill(follower.pid, signal.SIGCONT)
    revoked = client(cluster, old_secret, follower.client_address)
    # If the node applies the revocation while the acquire is in flight, it closes the connection: the outcome is unknown.
    status, _, error = revoked.run("acquire", "jobs/stolen", "--ttl", "2m")
    assert status in (76, 77), error
    cluster.agree()
    revoked.failure(77, "unauthenticated", "acquire", "jobs/stolen")
    assert verdict(follower, secret) is None, "refusal of a new credential"
    assert admin.value(None, "get", "jobs/stolen")["holders"] == [], "holders with a revoked credential"


def test_leader_checks_the_credential_of_a_forwarded_command_again(stage):
    """The test acts as a follower that lags."""
    # With a long timeout, the leader stays on a busy machine.
    cluster = start(stage, election_timeout="2s")
    (valid, _), (old, _) = (new_credential(cluster.admin) for _ in range(2))
    cluster.admin.value(None, "credential", "revoke", old)
    leader = cluster.ready()
    follower = next(node for node in cluster.running if node is not leader)
    sender = follower.status(10)
    follower.kill()
    with contextlib.closing(Connection(leader.client_address, tls=cluster.identity, timeout=10)) as connection:
        seen = connection.welcome["log_time"]
    connection, (kind, _) = greet(leader, f"{cluster.certs}/node-{follower.host}", sender)
    assert kind == wire.PEER_HELLO_ANSWER, "response to a follower"
    for number, (identifier, code) in enumerate(((old, "unauthenticated"), (valid, None)), 1):
        command = wire.acquire(7, number, seen, b"jobs/forwarded-%d" % number, MINUTE, identity=b"client/worker")
        connection.send(wire.forwarded_command(number, command, b"client/worker", int(identifier)))
        assert wire.code_of(connection.answer(number, 10)) == code, f"code of forwarded command {number}"
    connection.close()
    held = [lease["name"] for lease in cluster.admin.value(None, "list", "jobs/forwarded-")]
    assert held == ["jobs/forwarded-2"], "leases of forwarded commands"


def test_without_a_leader_known_credentials_work_and_unknown_ones_are_not_called_wrong(stage):
    cluster = start(stage)
    _, secret = new_credential(cluster.admin, "client/known")
    cluster.agree()
    node, *others = cluster.running
    address, trust = node.client_address, trust_of(cluster)
    assert verdict(node, secret) is None, "refusal of a known credential"
    for other in others:
        other.kill()
    wait_for(lambda: refusal(address, tls=trust, credential=WRONG.encode()) == "not_ready", 30, "the refusal not_ready")
    assert refusal(address, tls=trust, credential=secret.encode()) is None, "refusal of a known credential without a leader"


def test_without_tls_a_credential_works_only_over_loopback(namespace, stage):
    cluster = Cluster(stage, "open", nodes=1)
    port = cluster.nodes[1].client_address.split(":")[1]
    node = cluster.start(listen_client=f"0.0.0.0:{port}", insecure=True)
    assert " warning unprotected " in node.said(), "the node does not warn that it is unprotected"
    _, secret = new_credential(CommandLine(stage.binary, node.client_address))
    worker = CommandLine(
        stage.binary, node.client_address, LEASEHOLD_TLS="", LEASEHOLD_CREDENTIAL_FILE=credential_file(stage, secret)
    )
    worker.value(None, "acquire", "jobs/local")
    address = f"{network.ADDRESS}:{port}"
    assert refusal(address, credential=secret.encode()) == "tls_required", "refusal of a credential in plaintext"
    wait_for(lambda: "leasehold credential revoke" in node.said(), 20, "the advice to revoke the credential")
    error = worker.failure(78, "tls_required", "list", "--endpoints", address)
    assert "nothing was sent" in error["message"], f"the client may have sent its credential: {error['message']}"
