"""Rules say who may read, hold and manage which leases."""

import os
import shutil
import subprocess

import pytest

from harness import processes, wire
from harness.access import set_rules, watch, write_rules
from harness.client import Closed, Connection, ConnectionRefusedByNode
from harness.cluster import Cluster
from harness.command_line import CommandLine, check_documented
from harness.timing import boot_time, say, wait_for
from harness.tls import add, create

RULES = """
# principal      right  names that begin with
client/worker    hold   jobs/
client/w*        hold   shared/
client/web       read   jobs/public/
spiffe://company/* hold billing/
"""


@pytest.mark.timeout(180)
def test_rights(stage):
    """Clients have exactly the rights that the rules give them, through every node and after a failover."""
    folder = create(stage, "certs", "--nodes", "3")
    identities = {name: add(stage, folder, "client", name) for name in ("worker", "web")}
    company = foreign_identity(stage, folder)
    cluster = Cluster(stage, "restricted", identity=f"{folder}/admin-ana", tls=f"{folder}/node-{{id}}")
    cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    worker, web = (CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=identity) for identity in identities.values())
    without_rules(worker, web)
    billing = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=company)
    billing.failure(77, "denied", "get", "billing/a")
    first_rules(stage, admin, web)
    shown = check_documented(admin, "rights show")
    assert len(shown["rules"]) == RULES.count("\n") - 2, "number of rules"
    billing.value(None, "acquire", "billing/a")
    billing.failure(77, "denied", "acquire", "jobs/a")
    web.failure(77, "denied", "acquire", "jobs/public/a")
    foreign = web.value(None, "acquire", "shared/web", "--ttl", "60s")["claim"]
    for address in cluster.addresses:
        restricted(CommandLine(stage.binary, address, LEASE_TLS=identities["worker"]), foreign)
    assert web.value(None, "renew", "shared/web", "--claim", foreign)["claim"] == foreign, "claim that was attacked"
    say("a restricted client can hold jobs/, and is denied everything else through all nodes")
    checked(admin, worker)
    blocked(cluster, admin, worker, identities["worker"])
    lost_right(stage, admin, worker)
    next_holder(stage, admin, worker)
    lost_wait(stage, admin, worker)
    outdated_file(stage, admin)
    invalid_rules(stage, admin)
    removal_of_all_rules(stage, admin)
    invalid_commands(stage, cluster, admin)
    failover(stage, cluster, admin, worker)
    restored(stage, cluster, admin, folder)


def foreign_identity(stage, folder):
    """Lets another CA sign a client that calls itself an administrator, and adds the CA to all nodes. Returns the folder
    of the client."""
    identity = f"{stage.directory}/company"
    os.makedirs(identity)
    with open(f"{identity}/extensions", "w", encoding="utf-8") as file:
        file.write("subjectAltName=URI:spiffe://company/billing\nextendedKeyUsage=clientAuth\n")
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
    for words in (
        ["req", "-x509", *key, "-keyout", "other.key", "-out", "other.crt", "-subj", "/CN=Company", "-days", "30"],
        ["req", "-new", *key, "-keyout", "tls.key", "-out", "request", "-subj", "/CN=admin\\/ana"],
        [
            "x509",
            "-req",
            "-in",
            "request",
            "-CA",
            "other.crt",
            "-CAkey",
            "other.key",
            "-CAcreateserial",
            "-days",
            "30",
            "-extfile",
            "extensions",
            "-out",
            "tls.crt",
        ],
    ):
        status, _, error = processes.run(["openssl", *words], 10, cwd=identity)
        assert status == 0, f"exit status of openssl {words[0]} ({error})"
    shutil.copy(f"{folder}/ca.crt", identity)
    with open(f"{identity}/other.crt", encoding="utf-8") as file:
        authority = file.read()
    for number in (1, 2, 3):
        with open(f"{folder}/node-{number}/ca.crt", "a", encoding="utf-8") as file:
            file.write(authority)
    return identity


def without_rules(worker, web):
    """Without rules, every client can hold all leases, and only administrators administer."""
    claim = web.value(None, "acquire", "services/a", "--ttl", "60s")["claim"]
    assert worker.value(None, "get", "services/a")["holders"][0]["claim"] == claim, "claim that another client reads"
    for words in (
        ["rights", "show"],
        ["rights", "block", "client/web"],
        ["settings", "set", "ttl-minimum", "1s"],
        ["revoke", "services/a"],
        ["quota", "set", "services/", "1"],
        ["transfer-leader"],
        ["member", "remove", "1"],
    ):
        worker.failure(77, "denied", *words)
    assert web.value(None, "release", "services/a", "--claim", claim)["released"] is True, "release"
    say("without rules, clients can hold all leases, and cannot administer")


def first_rules(stage, admin, web):
    """The first rules end the right of all clients to hold everything. They are refused while a holder needs it."""
    claim = web.value(None, "acquire", "services/first", "--ttl", "60s")["claim"]
    error = admin.failure(69, "loses_holders", "rights", "set", write_rules(stage, RULES), keys=["holder_count", "holders"])
    assert error["holders"] == [{"name": "services/first", "claim": claim, "principal": "client/web"}], "listed holders"
    assert admin.value(None, "rights", "show")["rules"] == [], "rules after the refusal"
    web.value(None, "release", "services/first", "--claim", claim)
    set_rules(stage, admin, RULES)


def restricted(worker, foreign):
    """A client that may hold jobs/ and shared/ can do nothing else."""
    claim = worker.value(None, "acquire", "jobs/nightly", "--ttl", "60s")["claim"]
    worker.value(None, "renew", "jobs/nightly", "--claim", claim)
    assert [lease["name"] for lease in worker.value(None, "list", "jobs/")] == ["jobs/nightly"], "listed leases"
    worker.value(None, "watch", "jobs/", "--from", "1", "--count", "1")
    worker.value(None, "history", "jobs/nightly")
    assert worker.value(None, "release", "jobs/nightly", "--claim", claim)["released"] is True, "release"
    for words in (
        ["acquire", "services/a"],
        ["acquire", "job"],
        ["get", "services/a"],
        ["get", "services/a", "--stale"],
        ["list"],
        ["list", "job"],
        ["list", "services/"],
        ["watch", "services/"],
        ["watch"],
        ["history", "services/a"],
        ["check", "services/a", "--token", "1"],
        ["lead", "observe", "services/a"],
        ["service", "lookup", "services/a"],
        ["revoke", "shared/web"],
        ["break", "shared/web"],
        ["quota", "set", "jobs/", "1"],
    ):
        error = worker.failure(77, "denied", *words)
        if words[0] in ("list", "watch", "get"):
            assert "but it may read jobs/" in error["message"], f"{words} does not name what is allowed: {error['message']}"
    # A claim of another client does not exist for this one.
    for words in (["renew"], ["release"], ["update", "--value", "mine"]):
        worker.failure(79, "claim_unknown", words[0], "shared/web", "--claim", foreign, *words[1:])


def checked(admin, worker):
    """`rights check` answers like the cluster does."""
    for allowed, words in (
        (True, ["client/worker", "hold", "jobs/a"]),
        (True, ["client/worker", "read", "jobs/"]),
        (False, ["client/worker", "hold", "job"]),
        (False, ["client/worker", "manage", "jobs/a"]),
        (False, ["client/web", "hold", "jobs/public/a"]),
        (True, ["client/web", "read", "jobs/public/a"]),
        (True, ["admin/ana", "manage", "services/a"]),
        (False, ["client/other", "read", "jobs/a"]),
    ):
        if allowed:
            check_documented(admin, "rights check", *words)
        else:
            admin.failure(77, "denied", "rights", "check", *words)
    worker.failure(77, "denied", "rights", "check", "client/worker", "hold", "jobs/a")


def blocked(cluster, admin, worker, identity):
    """A block ends the connections of a client on all nodes, and lasts until an administrator ends it."""
    claim = worker.value(None, "acquire", "jobs/kept", "--ttl", "60s")["claim"]
    watching = watch(worker, "jobs/kept", "--count", "2")
    connections = [Connection(address, tls=identity) for address in cluster.addresses]
    block = check_documented(admin, "rights block", "client/worker")
    assert (block["applied"], block["missing"]) == ([1, 2, 3], []), "nodes that have ended the connections, and others"
    error = watching.communicate(timeout=20)[1]
    processes.forget(watching)
    assert watching.returncode == 77 and "is blocked" in error, f"the end of a watch: {watching.returncode} {error!r}"
    for connection in connections:
        try:
            while True:
                connection.receive(5)
        except Closed:
            connection.close()
    for address in cluster.addresses:
        try:
            Connection(address, tls=identity).close()
            assert False, f"{address} accepts a blocked client"
        except ConnectionRefusedByNode as refusal:
            assert refusal.code == "authentication", "code of the refusal of a blocked client"
    error = worker.failure(77, "unauthenticated", "get", "jobs/kept")
    assert "is blocked; " in error["message"], f"the message does not say that the client is blocked: {error['message']}"
    assert check_documented(admin, "rights show")["blocked"] == ["client/worker"], "blocked principals"
    for principal in ("node/1", "admin/ana"):
        admin.failure(77, "denied", "rights", "block", principal)
    check_documented(admin, "rights unblock", "client/worker")
    wait_for(lambda: worker.run("get", "jobs/kept")[0] == 0, 5, "an answer to the client that is no longer blocked")
    assert worker.value(None, "renew", "jobs/kept", "--claim", claim)["claim"] == claim, "claim after the block"
    assert worker.value(None, "release", "jobs/kept", "--claim", claim)["released"] is True, "release"
    say("a block ends all connections of a client, which can return afterwards")


def lost_right(stage, admin, worker):
    """A holder that loses its right keeps the lease until its deadline, but cannot extend it."""
    claim = worker.value(None, "acquire", "jobs/lost", "--ttl", "60s")["claim"]
    watching = watch(worker, "jobs/")
    rules = "client/web read jobs/\n"
    losses = admin.failure(69, "loses_holders", "rights", "set", write_rules(stage, rules), keys=["holder_count", "holders"])[
        "holders"
    ]
    assert {"name": "jobs/lost", "claim": claim, "principal": "client/worker"} in losses, f"no warning of a loss: {losses}"
    set_rules(stage, admin, rules, "--force")
    _, error = watching.communicate(timeout=10)
    processes.forget(watching)
    assert watching.returncode == 77, f"exit status of a watch whose client lost its right ({error.strip()})"
    worker.failure(79, "ended", "renew", "jobs/lost", "--claim", claim, keys=["reason", "remaining_ms"])
    assert admin.value(None, "get", "jobs/lost")["holders"][0]["claim"] == claim, "holder before its deadline"
    released = worker.value(None, "release", "jobs/lost", "--claim", claim)["released"]
    assert released is True, "release without a right"
    set_rules(stage, admin, RULES)
    say("a holder that loses its right keeps the lease until its deadline")


def next_holder(stage, admin, worker):
    """The tenure of a holder without the right expires at its deadline. Only then is the next holder granted."""
    sent = boot_time()
    claim = worker.value(None, "acquire", "jobs/short", "--ttl", "2s")["claim"]
    set_rules(stage, admin, "client/web read jobs/\n", "--force")
    assert worker.run("renew", "jobs/short", "--claim", claim)[0] == 79, "exit status of a renewal without the right"
    admin.value(None, "acquire", "jobs/short", "--wait", "20s")
    took = boot_time() - sent
    assert took >= 2, f"a lease of 2 s had its next holder after {took:.3f} s"
    set_rules(stage, admin, RULES)


def lost_wait(stage, admin, worker):
    """A client that loses its right leaves the queue."""
    admin.value(None, "acquire", "jobs/taken", "--ttl", "60s")
    waiting = processes.start(
        [worker.binary, "acquire", "jobs/taken", "--ttl", "3s", "--wait", "60s"],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env=worker.environment,
    )
    wait_for(lambda: admin.value(None, "get", "jobs/taken")["waiter_count"] == 1, 10, "a waiter")
    set_rules(stage, admin, "client/web read jobs/\n", "--force")
    wait_for(lambda: waiting.poll() is not None, 10, "the end of the wait")
    assert waiting.returncode != 0, "a client without the right has got the lease"
    assert admin.value(None, "get", "jobs/taken")["waiter_count"] == 0, "number of waiters"
    set_rules(stage, admin, RULES)


def invalid_rules(stage, admin):
    """Too many rules for one principal, and a star inside a pattern, are refused."""
    for text in ("".join(f"client/w* hold {number}/\n" for number in range(65)), "client/*/a hold jobs/\n"):
        admin.failure(64, "usage", "rights", "set", write_rules(stage, text), "--force")


def removal_of_all_rules(stage, admin):
    """A file from Windows keeps its rules, and only an explicit flag removes the last rule."""
    rules = admin.value(None, "rights", "show")["rules"]
    set_rules(stage, admin, "\ufeff" + admin.table("rights", "show").replace("\n", "\r\n"))
    admin.failure(64, "usage", "rights", "set", write_rules(stage, "# nothing\n"), "--force")
    assert admin.value(None, "rights", "show")["rules"] == rules, "rules after the refusal"
    set_rules(stage, admin, "", "--remove-all", "--force")
    assert admin.value(None, "rights", "show")["rules"] == [], "rules after the removal"
    set_rules(stage, admin, RULES, "--force")


def invalid_commands(stage, cluster, admin):
    """A node refuses the same rules from a program that does not check them first."""
    version = int(admin.value(None, "rights", "show")["version"])
    client = cluster.client(principal=b"admin/ana")
    many = [(b"client/w*", b"%d/" % number) for number in range(64)]
    for sequence, (rules, code) in enumerate(
        ((many + [(b"client/worker", b"jobs/")], "malformed"), ([(b"client/*/a", b"jobs/")], "malformed"), (many, None)), 1
    ):
        answer = client.ask(
            wire.COMMAND, lambda: wire.set_rules(client.instance, sequence, client.newest_seen, version, rules, client.principal)
        )
        assert wire.code_of(answer) == code, f"code for {len(rules)} rules, the last for {rules[-1][0]}"
    assert len(admin.value(None, "rights", "show")["rules"]) == len(many), "number of rules"
    set_rules(stage, admin, RULES)


def outdated_file(stage, admin):
    """A file of rules that was made before the last change is refused."""
    path = write_rules(stage, admin.table("rights", "show"))
    admin.value(None, "rights", "set", path)
    error = admin.failure(75, "version_mismatch", "rights", "set", path, keys=["version"])
    assert "rights show" in error["message"], f"the message does not say what to do: {error['message']}"


def restored(stage, cluster, admin, folder):
    """A restored cluster has the rules, blocks and bearer tokens of the backup, unless the operator leaves them out."""
    token = admin.value(None, "token", "create", "client/worker", "--note", "in the backup")
    admin.value(None, "rights", "block", "client/stolen")
    backup = f"{stage.directory}/rights.snapshot"
    admin.value(None, "snapshot", "save", backup)
    cluster.stop()
    copy = Cluster(stage, "restored", nodes=1, identity=cluster.identity, tls=f"{folder}/node-{{id}}")
    node = copy.nodes[1]
    words = ["restore", backup, "--data", node.data, "--id", "1", "--cluster", copy.members, "--no-quarantine"]
    plain = CommandLine(stage.binary, copy.endpoints, LEASE_TLS="")
    error = plain.failure(78, "tls_required", "snapshot", *words)
    assert "--drop-rights" in error["message"], f"the message does not say what to do: {error['message']}"

    def elsewhere(name):
        return [f"{node.data}-{name}" if word == node.data else word for word in words]

    tls = ["--tls", f"{folder}/node-1"]
    text = plain.table("snapshot", *elsewhere("listed"), *tls)
    for part in ("spiffe://company/*", "client/stolen", f'{token["id"]} client/worker "in the backup"', "are lost"):
        assert part in text, f"the restore does not list {part!r}: {text}"
    value = plain.value(None, "snapshot", *elsewhere("open"), "--drop-rights")
    assert (value["rules"], value["tokens"]) == ([], [token["id"]]), "rules and tokens with --drop-rights"
    value = plain.value(None, "snapshot", *elsewhere("dropped"), *tls, "--drop-tokens")
    assert (bool(value["rules"]), value["tokens"]) == (True, []), "rules and tokens with --drop-tokens"
    value = plain.value(None, "snapshot", *words, *tls, "--block", "client/web", "--block", "admin/eve")
    assert value["blocked"] == ["admin/eve", "client/stolen", "client/web"], "blocks of the restored cluster"
    node.start()
    copy.ready()
    line = CommandLine(stage.binary, copy.endpoints, LEASE_TLS=cluster.identity)
    shown = line.value(None, "rights", "show")
    assert (shown["rules"], shown["blocked"]) == (value["rules"], value["blocked"]), "rules and blocks after the restore"
    assert len(shown["rules"]) == RULES.count("\n") - 2, "number of rules after the restore"
    Connection(node.client_address, tls=cluster.identity, token=token["secret"].encode(), timeout=5).close()
    copy.stop()
    node.start(data=f"{node.data}-dropped")
    copy.ready()
    assert line.value(None, "token", "list") == [], "tokens of a cluster that was restored with --drop-tokens"
    copy.stop()
    say("a restore brings back rules and tokens, adds blocks, and asks what to do without TLS")


def failover(stage, cluster, admin, worker):
    """The rules survive the leader."""
    for _ in range(2):
        leader = cluster.leader()
        leader.kill()
        worker.failure(77, "denied", "acquire", "services/a")
        claim = worker.value(None, "acquire", "jobs/nightly", "--ttl", "60s")["claim"]
        assert worker.value(None, "release", "jobs/nightly", "--claim", claim)["released"] is True, "release"
        leader.start()
        cluster.ready()
    assert len(admin.value(None, "rights", "show")["rules"]) == RULES.count("\n") - 2, "number of rules after two failovers"
    cluster.agree()
    say("the rules survived two leaders")
