"""Bearer tokens identify clients that have no certificate."""
import os
import re
import shutil
import signal

import network
import processes
from client import Closed, Connection, ConnectionRefusedByNode
from cluster import Cluster
from command_line import CommandLine
from proof import expect, expect_equal, say, wait_for
from scenarios.commands import check_documented
from scenarios.rights import wait_for_rights, watch
from scenarios.security import create

#: No node knows this token.
WRONG = "leasehold_" + "x" * 43


def tokens(stage):
    """A bearer token identifies its client at every node, until it is revoked. No file or process shows its secret."""
    folder = create(stage, "certs", "--nodes", "3")
    trust = f"{stage.directory}/trust"
    os.makedirs(trust)
    shutil.copy(f"{folder}/ca.crt", trust)
    cluster = Cluster(stage, "tokens", identity=f"{folder}/admin-ana", tls=f"{folder}/node-{{id}}")
    cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    wait_for_rights(admin)
    identifier, secret = new_token(admin)
    worker = client(stage, cluster, trust, secret)
    claim = identified(cluster, admin, worker, trust, secret)
    refused(stage, cluster, admin, worker, trust)
    lagging(stage, cluster, admin, trust)
    secrets_stay_secret(stage, cluster, admin, worker, secret)
    revoked(cluster, admin, worker, trust, identifier, secret, claim)
    without_leader(cluster, admin, trust)
    without_tls(stage)


def new_token(admin, principal="client/worker"):
    """Creates a token. Returns its ID and its secret."""
    created = check_documented(admin, "token create", principal, "--note", "for a test")
    expect(re.fullmatch(r"leasehold_[A-Za-z0-9_-]{43}", created["secret"]), f"the secret is {created['secret']!r}")
    return created["id"], created["secret"]


def client(stage, cluster, trust, secret, endpoints=None):
    """A command line that uses a token and no certificate."""
    path = f"{stage.directory}/{len(os.listdir(stage.directory))}.token"
    with open(path, "w", encoding="utf-8") as file:
        file.write(secret + "\n")
    return CommandLine(stage.binary, endpoints or cluster.endpoints, LEASE_TLS=trust, LEASE_BEARER_TOKEN_FILE=path)


def refusal(address, **options):
    """The code with which a node refuses a connection; None if it accepts it."""
    try:
        Connection(address, **options).close()
        return None
    except ConnectionRefusedByNode as error:
        return error.code


def identified(cluster, admin, worker, trust, secret):
    """The client has the rights of its principal, through every node and the Swift library. Returns a claim."""
    claim = worker.value(None, "acquire", "jobs/kept", "--ttl", "60s")["claim"]
    for address in cluster.addresses:
        expect_equal(refusal(address, tls=trust, token=secret.encode()), None, "refusal of a new token")
    worker.value(None, "renew", "jobs/kept", "--claim", claim)
    result = worker.value(None, "bench", "--workload", "cycle", "--through-sdk", "--connections", "4", "--seconds", "1")
    expect(result["ops"] > 0 and result["errors"] == 0, f"the Swift library does not work with a token: {result}")
    listed = check_documented(admin, "token list")
    expect_equal(
        [(token["principal"], token["creator"], token["note"]) for token in listed],
        [("client/worker", "admin/ana", "for a test")], "listed tokens")
    for words in (["create", "client/a"], ["list"], ["revoke", listed[0]["id"]]):
        worker.failure(77, "denied", "token", *words)
    say("a bearer token identifies its client at all nodes, and cannot create others")
    return claim


def refused(stage, cluster, admin, worker, trust):
    """Wrong tokens and impossible commands get their own errors."""
    client(stage, cluster, trust, WRONG).failure(77, "unauthenticated", "list")
    for address in cluster.addresses:
        expect_equal(refusal(address, tls=trust, token=WRONG.encode()), "authentication", "refusal of a wrong token")
        expect_equal(refusal(address, tls=trust), "authentication", "refusal without a certificate or token")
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
    expect_equal(refusal(address, tls=trust, token=old_secret.encode()), None, "refusal before the stop")
    os.kill(follower.pid, signal.SIGSTOP)
    try:
        _, secret = new_token(admin, "client/new")
        result = admin.value(None, "token", "revoke", old, "--timeout", "2s")
        expect_equal(result["unconfirmed_nodes"], [follower.id], "nodes that have not confirmed the revocation")
    finally:
        os.kill(follower.pid, signal.SIGCONT)
    revoked_client = client(stage, cluster, trust, old_secret, address)
    revoked_client.failure(77, "unauthenticated", "acquire", "jobs/stolen")
    expect_equal(refusal(address, tls=trust, token=secret.encode(), timeout=5), None, "refusal of a new token")
    expect_equal(admin.value(None, "get", "jobs/stolen")["holders"], [], "holders with a revoked token")
    say("a lagging node accepts a new token, and a revoked one changes nothing through it")


def secrets_stay_secret(stage, cluster, admin, worker, secret):
    """Searches for the secret in the files of the nodes, in a backup, and in what other processes can see."""
    backup = f"{stage.directory}/tokens.snapshot"
    admin.value(None, "snapshot", "save", backup)
    watching = watch(worker, "jobs/kept")
    texts = [f"/proc/{watching.pid}/cmdline", f"/proc/{watching.pid}/environ", backup]
    texts += [f"{place}/{name}" for place, _, names in os.walk(cluster.directory) for name in names]
    expect(len(texts) > 9, f"too few files to search: {texts}")
    for path in texts:
        with open(path, "rb") as file:
            content = file.read()
        for part in (secret, secret[len("leasehold_"):], WRONG):
            expect(part.encode() not in content, f"{path} contains the secret of a bearer token")
    watching.kill()
    processes.forget(watching)
    say(f"no secret is in {len(texts)} files of the nodes and of a client's process")


def revoked(cluster, admin, worker, trust, identifier, secret, claim):
    """A revocation ends all connections of the token at once. The lease runs to its deadline."""
    connections = [Connection(address, tls=trust, token=secret.encode()) for address in cluster.addresses]
    result = check_documented(admin, "token revoke", identifier)
    expect_equal(result["unconfirmed_nodes"], [], "nodes that have not confirmed the revocation")
    for connection in connections:
        try:
            while True:
                connection.receive(0.5)
        except Closed:
            connection.close()
    for address in cluster.addresses:
        expect_equal(refusal(address, tls=trust, token=secret.encode()), "authentication", "refusal of a revoked token")
    worker.failure(77, "unauthenticated", "renew", "jobs/kept", "--claim", claim)
    expect_equal(admin.value(None, "get", "jobs/kept")["holders"][0]["claim"], claim, "holder after the revocation")
    say("a revocation ends the connections at all nodes, and the lease runs to its deadline")


def without_leader(cluster, admin, trust):
    """Without a leader, nobody knows whether an unknown token is new."""
    _, secret = new_token(admin, "client/known")
    address = cluster.addresses[0]
    expect_equal(refusal(address, tls=trust, token=secret.encode()), None, "refusal of a known token")
    others = [node for node in cluster.nodes.values() if node.client_address != address]
    for node in others:
        node.kill()
    wait_for(
        lambda: refusal(address, tls=trust, token=WRONG.encode(), timeout=8) == "not_ready", 20,
        "the refusal not_ready")
    expect_equal(refusal(address, tls=trust, token=secret.encode()), None, "refusal of a known token without a leader")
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
    expect_equal(refusal(node.client_address, token=b"a"), "tls_unavailable", "refusal without OpenSSL")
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
    expect(" warning unprotected " in node.said(), "the node does not warn that it is unprotected")
    anonymous = CommandLine(stage.binary, node.client_address)
    wait_for_rights(anonymous)
    _, secret = new_token(anonymous)
    worker = client(stage, cluster, "", secret)
    worker.value(None, "acquire", "jobs/local")
    address = f"{network.ADDRESS}:{port}"
    expect_equal(refusal(address, token=secret.encode()), "tls_required", "refusal of a token in plaintext")
    expect("leasehold token revoke" in node.said(), "the node does not advise to revoke the token")
    error = worker.failure(78, "tls_required", "list", "--endpoints", address)
    expect("nothing was sent" in error["message"], f"the client may have sent its token: {error['message']}")
    cluster.stop()
    say("without TLS, a token is accepted only from the same machine")


tokens.seconds = 120
