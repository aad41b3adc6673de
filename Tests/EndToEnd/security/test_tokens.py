"""Bearer tokens identify clients that have no certificate."""

import contextlib
import os
import pathlib
import shutil
import signal

import pytest

from harness import network, processes, wire
from harness.access import WRONG, new_token, refusal, watch
from harness.client import Closed, Connection
from harness.cluster import Cluster
from harness.command_line import CommandLine, check_documented
from harness.connections import MINUTE, greet
from harness.gateway import API, Caller
from harness.timing import say, wait_for
from harness.tls import create


@pytest.mark.timeout(120)
def test_tokens(stage):
    """A bearer token identifies its client at every node, until it is revoked. No file or process shows its secret."""
    folder = create(stage, "certs", "--nodes", "3")
    trust = f"{stage.directory}/trust"
    os.makedirs(trust)
    shutil.copy(f"{folder}/ca.crt", trust)
    cluster = Cluster(
        stage,
        "tokens",
        identity=f"{folder}/admin-ana",
        http=True,
        tls=f"{folder}/node-{{id}}",
        audit=f"{stage.directory}/tokens/{{id}}.audit",
    )
    cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    identifier, secret = new_token(admin)
    worker = client(stage, cluster, trust, secret)
    claim = identified(cluster, admin, worker, trust, secret)
    refused(stage, cluster, admin, worker, trust)
    lagging(stage, cluster, admin, trust)
    responses = malformed(stage, cluster, trust, secret)
    secrets_stay_secret(stage, cluster, admin, worker, secret, responses)
    revoked(cluster, admin, worker, trust, identifier, secret, claim)
    without_leader(cluster, admin, trust)
    forwarded_after_revocation(cluster, admin, folder)
    without_tls(stage)


def client(stage, cluster, trust, secret, endpoints=None):
    """A command line that uses a token and no certificate."""
    path = f"{stage.directory}/{len(os.listdir(stage.directory))}.token"
    with open(path, "w", encoding="utf-8") as file:
        file.write(secret + "\n")
    return CommandLine(stage.binary, endpoints or cluster.endpoints, LEASE_TLS=trust, LEASE_BEARER_TOKEN_FILE=path)


def identified(cluster, admin, worker, trust, secret):
    """The client has the rights of its principal, through every node and the Swift library. Returns a claim."""
    claim = worker.value(None, "acquire", "jobs/kept", "--ttl", "60s")["claim"]
    for address in cluster.addresses:
        assert refusal(address, tls=trust, token=secret.encode()) is None, "refusal of a new token"
    worker.value(None, "renew", "jobs/kept", "--claim", claim)
    result = worker.value(None, "bench", "--workload", "cycle", "--through-sdk", "--connections", "4", "--seconds", "1")
    assert result["ops"] > 0 and result["errors"] == 0, f"the Swift library does not work with a token: {result}"
    listed = check_documented(admin, "token list")
    assert [(token["principal"], token["creator"], token["note"]) for token in listed] == [
        ("client/worker", "admin/ana", "for a test")
    ], "listed tokens"
    for words in (["create", "client/a"], ["list"], ["revoke", listed[0]["id"]]):
        worker.failure(77, "denied", "token", *words)
    say("a bearer token identifies its client at all nodes, and cannot create others")
    return claim


def refused(stage, cluster, admin, worker, trust):
    """Wrong tokens and impossible commands get their own errors."""
    client(stage, cluster, trust, WRONG).failure(77, "unauthenticated", "list")
    for address in cluster.addresses:
        assert refusal(address, tls=trust, token=WRONG.encode()) == "authentication", "refusal of a wrong token"
        assert refusal(address, tls=trust) == "authentication", "refusal without a certificate or token"
    client(stage, cluster, trust, "").failure(78, "certificate_invalid", "list")
    for principal in ("admin/ana", "node/1", "worker", "cn/a"):
        admin.failure(64, "usage", "token", "create", principal)
    admin.failure(64, "bearer_token_unknown", "token", "revoke", "999999999")
    worker.failure(78, "certificate_invalid", "list", "--bearer-token-file", "/nowhere")


def lagging(stage, cluster, admin, trust):
    """A node that was stopped knows neither new tokens nor revocations, and still does the right thing."""
    leader = cluster.leader()
    follower = next(node for node in cluster.nodes.values() if node.id != leader.id)
    old, old_secret = new_token(admin, "client/old")
    address = follower.client_address
    assert refusal(address, tls=trust, token=old_secret.encode()) is None, "refusal before the stop"
    os.kill(follower.pid, signal.SIGSTOP)
    try:
        _, secret = new_token(admin, "client/new")
        result = admin.value(None, "token", "revoke", old, "--timeout", "2s")
        assert result["unconfirmed_nodes"] == [follower.id], "nodes that have not confirmed the revocation"
    finally:
        os.kill(follower.pid, signal.SIGCONT)
    revoked_client = client(stage, cluster, trust, old_secret, address)
    revoked_client.failure(77, "unauthenticated", "acquire", "jobs/stolen")
    assert refusal(address, tls=trust, token=secret.encode(), timeout=5) is None, "refusal of a new token"
    assert admin.value(None, "get", "jobs/stolen")["holders"] == [], "holders with a revoked token"
    say("a lagging node accepts a new token, and a revoked one changes nothing through it")


def forwarded_after_revocation(cluster, admin, folder):
    """The leader checks the token of a forwarded command again. This program acts as a follower that lags."""
    (valid, _), (old, _) = (new_token(admin) for _ in range(2))
    admin.value(None, "token", "revoke", old)
    leader = cluster.ready()
    follower = next(node for node in cluster.running if node is not leader)
    sender = follower.status(5)
    follower.kill()
    with contextlib.closing(Connection(leader.client_address, tls=cluster.identity, timeout=5)) as connection:
        seen = connection.welcome["log_time"]
    connection, (kind, _) = greet(leader, f"{folder}/node-{follower.id}", sender)
    assert kind == wire.PEER_HELLO_ANSWER, "response to a follower"
    for number, (identifier, code) in enumerate(((old, "unauthenticated"), (valid, None)), 1):
        command = wire.acquire(7, number, seen, b"jobs/forwarded-%d" % number, MINUTE, principal=b"client/worker")
        connection.send(wire.forwarded_command(number, command, b"client/worker", int(identifier)))
        assert wire.code_of(connection.answer(number, 10)) == code, f"code of forwarded command {number}"
    connection.close()
    held = [lease["name"] for lease in admin.value(None, "list", "jobs/forwarded-")]
    assert held == ["jobs/forwarded-2"], "leases of forwarded commands"
    say("the leader refuses a revoked token that a follower still accepts")


def malformed(stage, cluster, trust, secret):
    """Sends damaged tokens, and the secret in places where it does not belong. Returns all responses, as text."""
    node, valid, responses = cluster.leader(), secret.encode(), []

    def refusal_of(data):
        with contextlib.closing(Connection(node.client_address, tls=trust, greet=False, timeout=5)) as connection:
            connection.send(data)
            kind, body = connection.receive(5)
        assert kind == wire.CONNECTION_ERROR, f"response to {data[:80]!r}"
        responses.append(repr(body))
        return wire.read_connection_error(body)["code"]

    for token in (b"", valid[:-1], valid + b"\n", valid + b"\0", b"\xff" + valid, valid.ljust(4_096, b"x")):
        code = refusal_of(wire.client_hello(7, method=1, credentials=token))
        assert code == "authentication", f"refusal of a malformed token of {len(token)} bytes"
    for data in (
        wire.client_hello(7, method=1, credentials=valid.ljust(4_097, b"x")),
        wire.frame(wire.CLIENT_HELLO, valid),
        valid,
        *(wire.client_hello(7, method=method, credentials=valid) for method in (0, 2, 9)),
    ):
        refusal_of(data)
    for path, fields, status in (
        (f"{API}leases?token={secret}", {}, 401),
        (f"{API}leases?token={secret}", {"Authorization": f"Bearer {secret}"}, 400),
        (f"{API}leases", {"Authorization": f"Basic {secret}"}, 401),
        (f"{API}leases", {"Authorization": f"Bearer {secret}x"}, 401),
        (f"{API}leases", {"Authorization": f"Bearer {secret}", "X_Consul_Token": WRONG}, 400),
    ):
        found, value = Caller(node.http_address, tls=trust).ask("GET", path, **fields)
        assert found == status, f"status of a request with a misplaced token in {list(fields) or 'the URL'}"
        responses.append(str(value))
    for text in (f"{secret}x", f"{secret} {secret}", secret * 100):
        status, output, error = client(stage, cluster, trust, text).run("list")
        assert status in (77, 78), f"a damaged token file leads to exit status {status}"
        responses.append(output + error)
    return responses


def secrets_stay_secret(stage, cluster, admin, worker, secret, responses):
    """Searches for the secret in errors, status, metrics, the files of the nodes, a backup, and a client's process."""
    audit = pathlib.Path(cluster.directory, f"{cluster.leader().id}.audit")
    wait_for(lambda: all(word in audit.read_text() for word in ("create_token", '"connect"')), 5, "tokens in the audit log")
    outputs = [admin.table(*words) + str(admin.value(None, *words)) for words in (["status"], ["token", "list"])]
    outputs += [Caller(node.http_address, tls=cluster.identity).get("/metrics") for node in cluster.running]
    for text in responses + outputs:
        assert secret[len("leasehold_") : -1] not in text, f"an output contains the secret of a bearer token: {text}"
    backup = f"{stage.directory}/tokens.snapshot"
    admin.value(None, "snapshot", "save", backup)
    watching = watch(worker, "jobs/kept")
    texts = [f"/proc/{watching.pid}/cmdline", f"/proc/{watching.pid}/environ", backup]
    texts += [f"{place}/{name}" for place, _, names in os.walk(cluster.directory) for name in names]
    assert len(texts) > 9, f"too few files to search: {texts}"
    for path in texts:
        with open(path, "rb") as file:
            content = file.read()
        for part in (secret[len("leasehold_") : -1], WRONG):
            assert part.encode() not in content, f"{path} contains the secret of a bearer token"
    watching.kill()
    processes.forget(watching)
    say(f"no secret is in {len(texts)} files of the nodes and of a client's process")


def revoked(cluster, admin, worker, trust, identifier, secret, claim):
    """A revocation ends all watches and connections of the token, with the reason. The lease runs to its deadline."""
    connections = [Connection(address, tls=trust, token=secret.encode()) for address in cluster.addresses]
    for connection in connections:
        assert wire.code_of(connection.ask(wire.WATCH, wire.watch_body(b"jobs/"), 5)) is None, "refusal of a watch"
    result = check_documented(admin, "token revoke", identifier)
    assert result["unconfirmed_nodes"] == [], "nodes that have not confirmed the revocation"
    for connection in connections:
        while (frame := connection.receive(5))[0] != wire.CONNECTION_ERROR:
            pass
        error = wire.read_connection_error(frame[1])
        assert error["code"] == "authentication" and "revoked" in error["message"], f"a watch has ended with {error}"
        with contextlib.suppress(Closed), contextlib.closing(connection):
            assert False, f"a connection continues after its end: {connection.receive(5)}"
    for address in cluster.addresses:
        assert refusal(address, tls=trust, token=secret.encode()) == "authentication", "refusal of a revoked token"
    worker.failure(77, "unauthenticated", "renew", "jobs/kept", "--claim", claim)
    assert admin.value(None, "get", "jobs/kept")["holders"][0]["claim"] == claim, "holder after the revocation"
    say("a revocation ends the connections at all nodes, and the lease runs to its deadline")


def without_leader(cluster, admin, trust):
    """Without a leader, nobody knows whether an unknown token is new."""
    _, secret = new_token(admin, "client/known")
    address = cluster.addresses[0]
    assert refusal(address, tls=trust, token=secret.encode()) is None, "refusal of a known token"
    others = [node for node in cluster.nodes.values() if node.client_address != address]
    for node in others:
        node.kill()
    wait_for(lambda: refusal(address, tls=trust, token=WRONG.encode(), timeout=8) == "not_ready", 20, "the refusal not_ready")
    assert refusal(address, tls=trust, token=secret.encode()) is None, "refusal of a known token without a leader"
    for node in others:
        node.start()
    cluster.ready()
    say("without a leader, known tokens work, and unknown ones are not called wrong")


def without_tls(stage):
    """Without TLS, tokens work only on the same machine, and only with OpenSSL."""
    cluster = Cluster(stage, "plain", nodes=1)
    node = cluster.nodes[1]
    os.environ["LEASE_OPENSSL"] = "/nowhere"
    try:
        node.start()
    finally:
        del os.environ["LEASE_OPENSSL"]
    cluster.ready()
    assert refusal(node.client_address, token=b"a") == "tls_unavailable", "refusal without OpenSSL"
    cluster.stop()
    if not network.is_available():
        say("not checked, because this user cannot create a network namespace: tokens in plaintext over a network")
        return
    with network.isolated():
        over_network(stage)


def over_network(stage):
    """A node without TLS accepts a token only over loopback, and a client does not send it anywhere else."""
    cluster = Cluster(stage, "open", nodes=1)
    node = cluster.nodes[1]
    port = node.client_address.split(":")[1]
    node.start(listen_client=f"0.0.0.0:{port}", insecure=True)
    cluster.ready()
    assert " warning unprotected " in node.said(), "the node does not warn that it is unprotected"
    anonymous = CommandLine(stage.binary, node.client_address)
    _, secret = new_token(anonymous)
    worker = client(stage, cluster, "", secret)
    worker.value(None, "acquire", "jobs/local")
    address = f"{network.ADDRESS}:{port}"
    assert refusal(address, token=secret.encode()) == "tls_required", "refusal of a token in plaintext"
    assert "leasehold token revoke" in node.said(), "the node does not advise to revoke the token"
    error = worker.failure(78, "tls_required", "list", "--endpoints", address)
    assert "nothing was sent" in error["message"], f"the client may have sent its token: {error['message']}"
    cluster.stop()
    say("without TLS, a token is accepted only from the same machine")
