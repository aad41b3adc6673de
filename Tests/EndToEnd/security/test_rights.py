"""Rules say who may read, hold and manage which leases."""

import shlex
import subprocess
import types

import pytest

from harness import processes, wire
from harness.access import new_credential, refusal, set_rules, watch, write_rules
from harness.certificates import AUTHORITY, concatenate, issue, signer, uris
from harness.client import Closed, Connection
from harness.command_line import check_documented
from harness.gateway import Caller
from harness.secure_cluster import SecureCluster
from harness.timing import boot_time, wait_for
from harness.tls import add

RULES = """
# identity       right  names that begin with
client/worker    hold   jobs/
client/w*        hold   shared/
client/web       read   jobs/public/
spiffe://company/* hold billing/
"""
RULE_COUNT = 4
WITHOUT_WORKER = "client/web read jobs/\n"


def line_of(cluster, client, endpoints=None):
    return cluster.line(cluster.client_identity(client), endpoints)


@pytest.fixture(scope="module")
def shared(module_stage):
    """Three nodes that also trust the CA of a company."""
    cluster = SecureCluster(module_stage, "restricted")
    company = issue(module_stage, "company", None, AUTHORITY)
    for number in cluster.nodes:
        concatenate(f"{cluster.certs}/node-127.0.0.{number}/ca.crt", f"{cluster.certs}/ca.crt", f"{company}/tls.crt")
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def billing(module_stage, shared):
    """The identity of a client of the company, whose certificate also calls it an administrator."""
    company = signer(f"{module_stage.directory}/company")
    return issue(module_stage, "billing", company, uris(b"spiffe://company/billing"), subject="admin\\/ana")


@pytest.fixture
def cluster(module_stage, shared):
    """The shared nodes. All of them have RULES, whatever the previous test has set."""
    set_rules(module_stage, shared.admin, RULES, "--force")
    shared.agree()
    return shared


@pytest.fixture
def admin(cluster):
    return cluster.admin


@pytest.fixture
def worker(cluster):
    return line_of(cluster, "worker")


@pytest.fixture
def web(cluster):
    return line_of(cluster, "web")


# Without rules


@pytest.fixture(scope="module")
def without_rules(module_stage, shared):
    """A node that never had rules. It has the certificates of the shared nodes."""
    cluster = SecureCluster(module_stage, "without-rules", nodes=1, http=True, rule=None)
    cluster.start()
    return cluster


@pytest.mark.parametrize("command", ["acquire a", "get a", "get a --stale", "list", "watch a", "record get a"])
def test_without_rules_clients_cannot_use_leases(without_rules, command):
    line_of(without_rules, "worker").failure(77, "denied", *command.split())


def test_denial_advises_no_rule_that_is_useless_or_too_wide(without_rules):
    node = without_rules.line(f"{without_rules.certs}/node-127.0.0.1")
    assert "rules do not apply to nodes" in node.failure(77, "denied", "acquire", "a")["message"]
    _, _, error = line_of(without_rules, "worker").run("get", "--", "--timeout=5s")
    assert "rule add client/worker read PREFIX" in error


def test_http_denial_names_the_identity_of_a_credential(without_rules):
    _, secret = new_credential(without_rules.admin, "client/prometheus")
    caller = Caller(without_rules.nodes[1].http_address, tls=without_rules.identity, credential=secret)
    assert "leasehold rule add client/prometheus hold" in caller.post("acquire", 403, name="a", ttl="15s")["message"]
    assert "process_open_fds" in caller.get("/metrics")


@pytest.fixture(scope="module")
def held_without_rules(without_rules):
    without_rules.admin.value(None, "acquire", "services/a", "--ttl", "1h")


@pytest.mark.parametrize(
    "command",
    [
        "rule list",
        "rule block client/web",
        "settings set ttl-minimum 1s",
        "revoke services/a",
        "quota set services/ 1",
        "node transfer-leader",
        "node remove 1",
    ],
)
def test_without_rules_clients_cannot_administer(without_rules, held_without_rules, command):
    line_of(without_rules, "worker").failure(77, "denied", *command.split())


def test_without_rules_clients_of_another_ca_have_no_rights(without_rules, billing):
    without_rules.line(billing).failure(77, "denied", "get", "billing/a")


def test_rules_are_refused_while_a_holder_would_lose_its_right(stage):
    cluster = SecureCluster(stage, nodes=1)
    cluster.start()
    admin, web = cluster.admin, line_of(cluster, "web")
    claim = web.value(None, "acquire", "services/first", "--ttl", "1h")["claim"]
    error = admin.failure(69, "force_required", "rule", "set", write_rules(stage, RULES), keys=["holder_count", "holders"])
    assert error["holders"] == [{"name": "services/first", "claim": claim, "identity": "client/web"}], "listed holders"
    assert len(admin.value(None, "rule", "list")["rules"]) == 1, "number of rules after the refusal"
    web.value(None, "release", "services/first", "--claim", claim)
    set_rules(stage, admin, RULES)


# What rules allow


def test_rule_list_shows_the_rules(admin):
    assert len(check_documented(admin, "rule list")["rules"]) == RULE_COUNT, "number of rules"


def follow_denial(line, admin, *words):
    """Runs the command that the denial of another one names, and then repeats the other one."""
    advice = line.failure(77, "denied", *words)["message"].split("leasehold rule add ")[1]
    for _ in range(2):
        assert check_documented(admin, "rule add", *shlex.split(advice))["rules"] == RULE_COUNT + 1, "number of rules"
    line.value(None, *words)


def test_denial_names_the_command_that_grants_the_right(cluster, admin):
    follow_denial(line_of(cluster, "new"), admin, "acquire", "it's $new")
    line_of(cluster, "new").failure(77, "denied", "acquire", "jobs/a")


def test_right_to_save_backups_allows_nothing_else(stage, cluster, admin):
    archiver, path = line_of(cluster, "archiver"), f"{stage.directory}/saved"
    follow_denial(archiver, admin, "backup", "save", path)
    admin.value(None, "backup", "inspect", path)
    admin.value(None, "rule", "check", "client/archiver", "backup")
    admin.failure(64, "usage", "rule", "add", "client/archiver", "backup", "jobs/")
    for command in ("get a", "acquire a", "rule list", "rule add client/archiver hold"):
        archiver.failure(77, "denied", *command.split())


def test_concurrent_grants_all_take_effect(admin):
    commands = [[admin.binary, "rule", "add", f"client/{number}", "read"] for number in range(4)]
    grants = [processes.start(command, env=admin.environment, stdout=subprocess.DEVNULL) for command in commands]
    assert [grant.wait(30) for grant in grants] == [0] * 4, "exit statuses"
    assert len(admin.value(None, "rule", "list")["rules"]) == RULE_COUNT + 4, "number of rules"


def test_rule_can_name_clients_of_another_ca(cluster, billing):
    cluster.line(billing).value(None, "acquire", "billing/a")
    cluster.line(billing).failure(77, "denied", "acquire", "jobs/a")


def test_right_to_read_is_no_right_to_hold(web):
    web.failure(77, "denied", "acquire", "jobs/public/a")


@pytest.mark.parametrize("number", [1, 2, 3])
def test_client_holds_and_reads_its_leases_through_each_node(cluster, number):
    worker, name = line_of(cluster, "worker", cluster.nodes[number].client_address), f"jobs/through-{number}"
    claim = worker.value(None, "acquire", name, "--ttl", "1h")["claim"]
    worker.value(None, "renew", name, "--claim", claim)
    listed = [lease["name"] for lease in worker.value(None, "list", "jobs/")]
    assert [found for found in listed if not found.startswith("jobs/") or "through" in found] == [name], "listed leases"
    worker.value(None, "watch", "jobs/", "--after", "1", "--count", "1")
    worker.value(None, "history", name)
    assert worker.value(None, "release", name, "--claim", claim)["released"] is True, "release"


@pytest.fixture(scope="module")
def foreign(shared):
    """The claim of client/web for shared/web, which client/worker may hold too."""
    set_rules(shared.stage, shared.admin, RULES, "--force")
    return line_of(shared, "web").value(None, "acquire", "shared/web", "--ttl", "1h")["claim"]


@pytest.mark.parametrize(
    "command",
    [
        "acquire services/a",
        "acquire job",
        "get services/a",
        "get services/a --stale",
        "list",
        "list job",
        "list services/",
        "watch services/",
        "watch",
        "history services/a",
        "check services/a --token 1",
        "watch services/a --holders",
        "service members services/a",
        "revoke shared/web",
        "quota set jobs/ 1",
    ],
)
def test_every_node_denies_what_no_rule_allows(cluster, foreign, command):
    words = command.split()
    for address in cluster.addresses:
        error = line_of(cluster, "worker", address).failure(77, "denied", *words)
        if words[0] in ("list", "watch", "get"):
            assert "but it may read jobs/" in error["message"], f"{words} does not name what is allowed: {error['message']}"


@pytest.mark.parametrize("command", ["renew", "release", "update --value mine"])
def test_claim_of_another_client_is_unknown(cluster, web, foreign, command):
    verb, *flags = command.split()
    for address in cluster.addresses:
        line_of(cluster, "worker", address).failure(79, "claim_unknown", verb, "shared/web", "--claim", foreign, *flags)
    assert web.value(None, "renew", "shared/web", "--claim", foreign)["claim"] == foreign, "claim that was attacked"


@pytest.mark.parametrize(
    "question",
    ["client/worker hold jobs/a", "client/worker read jobs/", "client/web read jobs/public/a", "admin/ana manage services/a"],
)
def test_rule_check_confirms_a_right(admin, question):
    check_documented(admin, "rule check", *question.split())


@pytest.mark.parametrize(
    "question",
    ["client/worker hold job", "client/worker manage jobs/a", "client/web hold jobs/public/a", "client/other read jobs/a"],
)
def test_rule_check_denies_a_missing_right(admin, question):
    admin.failure(77, "denied", "rule", "check", *question.split())


@pytest.mark.parametrize("command", ["rule block {}", "rule unblock {}", "rule check {} hold", "revoke --force --identity {}"])
def test_pattern_is_refused_where_one_identity_is_meant(admin, command):
    assert "is a pattern" in admin.failure(64, "usage", *command.format("client/web-*").split())["message"]


def test_rule_check_is_for_administrators(worker):
    worker.failure(77, "denied", "rule", "check", "client/worker", "hold", "jobs/a")


def test_rules_survive_two_leaders(stage):
    cluster = SecureCluster(stage)
    cluster.start()
    set_rules(stage, cluster.admin, RULES)
    worker = line_of(cluster, "worker")
    for _ in range(2):
        leader = cluster.leader()
        leader.kill()
        worker.failure(77, "denied", "acquire", "services/a")
        claim = worker.value(None, "acquire", "jobs/nightly", "--ttl", "1h")["claim"]
        assert worker.value(None, "release", "jobs/nightly", "--claim", claim)["released"] is True, "release"
        leader.start()
        cluster.ready()
    assert len(cluster.admin.value(None, "rule", "list")["rules"]) == RULE_COUNT, "number of rules after two failovers"
    cluster.agree()


# Blocks


def test_block_ends_all_connections_of_a_client_until_it_is_unblocked(cluster, admin):
    identity = cluster.client_identity("wanted")
    wanted = cluster.line(identity)
    claim = wanted.value(None, "acquire", "shared/kept", "--ttl", "1h")["claim"]
    watching = watch(wanted, "shared/kept", "--count", "2")
    connections = [Connection(address, tls=identity, timeout=10) for address in cluster.addresses]
    block = check_documented(admin, "rule block", "client/wanted")
    assert (block["confirmed_nodes"], block["unconfirmed_nodes"]) == ([1, 2, 3], []), (
        "nodes that have ended the connections, and others"
    )
    error = watching.communicate(timeout=20)[1]
    assert watching.returncode == 77 and "is blocked" in error, f"the end of a watch: {watching.returncode} {error!r}"
    for connection in connections:
        with pytest.raises(Closed):
            while True:
                connection.receive(10)
        connection.close()
    for address in cluster.addresses:
        assert refusal(address, tls=identity) == "authentication", "code of the refusal of a blocked client"
    error = wanted.failure(77, "unauthenticated", "get", "shared/kept")
    assert "is blocked; " in error["message"], f"the message does not say that the client is blocked: {error['message']}"
    assert check_documented(admin, "rule list")["blocked"] == ["client/wanted"], "blocked identities"

    check_documented(admin, "rule unblock", "client/wanted")
    cluster.agree()
    wait_for(lambda: wanted.run("get", "shared/kept")[0] == 0, 20, "an answer to the client that is no longer blocked")
    assert wanted.value(None, "renew", "shared/kept", "--claim", claim)["claim"] == claim, "claim after the block"
    assert wanted.value(None, "release", "shared/kept", "--claim", claim)["released"] is True, "release"


@pytest.mark.parametrize("identity", ["node/127.0.0.1", "admin/ana"])
def test_administrator_can_block_neither_a_node_nor_itself(admin, identity):
    admin.failure(77, "denied", "rule", "block", identity)


def test_owner_of_the_ca_key_can_always_make_another_administrator(cluster, admin):
    first, second, third = (cluster.line(add(cluster.stage, cluster.certs, "admin", name)) for name in ("bea", "cid", "dan"))
    second.value(None, "rule", "block", "admin/bea")
    first.failure(77, "unauthenticated", "rule", "list")
    third.value(None, "rule", "unblock", "admin/bea")
    wait_for(lambda: first.run("rule", "list")[0] == 0, 20, "an answer to the administrator that was blocked")


def test_node_is_no_client(without_rules):
    without_rules.line(f"{without_rules.certs}/node-127.0.0.1").failure(77, "denied", "acquire", "a")


# Lost rights


def test_holder_that_loses_its_right_keeps_the_lease_but_cannot_renew_it(stage, admin, worker):
    claim = worker.value(None, "acquire", "jobs/lost", "--ttl", "1h")["claim"]
    path = write_rules(stage, WITHOUT_WORKER)
    losses = admin.failure(69, "force_required", "rule", "set", path, keys=["holder_count", "holders"])["holders"]
    assert {"name": "jobs/lost", "claim": claim, "identity": "client/worker"} in losses, f"no warning of a loss: {losses}"
    set_rules(stage, admin, WITHOUT_WORKER, "--force")
    worker.failure(79, "lost", "renew", "jobs/lost", "--claim", claim, keys=["reason", "remaining_ms", "by", "note"])
    assert admin.value(None, "get", "jobs/lost")["holders"][0]["claim"] == claim, "holder before its deadline"
    released = worker.value(None, "release", "jobs/lost", "--claim", claim)["released"]
    assert released is True, "release without a right"


def test_watch_ends_when_its_client_loses_its_right(stage, admin, worker):
    admin.value(None, "acquire", "jobs/watched", "--ttl", "1h")
    watching = watch(worker, "jobs/")
    set_rules(stage, admin, WITHOUT_WORKER, "--force")
    _, error = watching.communicate(timeout=30)
    assert watching.returncode == 77, f"exit status of a watch whose client lost its right ({error.strip()})"


def test_next_holder_waits_for_the_deadline_of_a_holder_that_lost_its_right(stage, admin, worker):
    sent = boot_time()
    claim = worker.value(None, "acquire", "jobs/short", "--ttl", "2s")["claim"]
    set_rules(stage, admin, WITHOUT_WORKER, "--force")
    assert worker.run("renew", "jobs/short", "--claim", claim)[0] == 79, "exit status of a renewal without the right"
    admin.value(None, "acquire", "jobs/short", "--wait", "20s")
    took = boot_time() - sent
    assert took >= 2, f"a lease of 2 s had its next holder after {took:.3f} s"


def test_waiter_that_loses_its_right_leaves_the_queue(stage, admin, worker):
    def waiters():
        return admin.value(None, "get", "jobs/taken")["waiter_count"]

    admin.value(None, "acquire", "jobs/taken", "--ttl", "1h")
    command = [worker.binary, "acquire", "jobs/taken", "--ttl", "3s", "--wait", "5m"]
    waiting = processes.start(command, stdout=subprocess.DEVNULL, env=worker.environment)
    wait_for(lambda: waiters() == 1, 20, "a waiter")
    set_rules(stage, admin, WITHOUT_WORKER, "--force")
    wait_for(lambda: waiting.poll() is not None, 30, "the end of the wait")
    assert waiting.returncode != 0, "a client without the right has got the lease"
    assert waiters() == 0, "number of waiters"


# Files of rules


@pytest.mark.parametrize(
    "text",
    ["".join(f"client/w* hold {number}/\n" for number in range(65)), "client/*/a hold jobs/\n"],
    ids=["too-many", "inner-star"],
)
def test_command_line_refuses_invalid_rules(stage, admin, text):
    admin.failure(64, "usage", "rule", "set", write_rules(stage, text), "--force")


MOST_RULES = [(b"client/w*", b"%d/" % number) for number in range(64)]


@pytest.mark.parametrize(
    "rules, code",
    [(MOST_RULES + [(b"client/worker", b"jobs/")], "malformed"), ([(b"client/*/a", b"jobs/")], "malformed"), (MOST_RULES, None)],
    ids=["too-many", "inner-star", "valid"],
)
def test_node_checks_rules_itself(cluster, admin, rules, code):
    version = int(admin.value(None, "rule", "list")["version"])
    client = cluster.client(identity=b"admin/ana")
    answer = client.ask(
        wire.COMMAND, lambda: wire.set_rules(client.instance, 1, client.newest_seen, version, rules, client.identity)
    )
    assert wire.code_of(answer) == code, f"code for {len(rules)} rules, the last for {rules[-1][0]}"
    assert len(admin.value(None, "rule", "list")["rules"]) == (RULE_COUNT if code else len(rules)), "number of rules"


def test_file_from_windows_keeps_its_rules(stage, admin):
    rules = admin.value(None, "rule", "list")["rules"]
    set_rules(stage, admin, "\ufeff" + admin.table("rule", "list").replace("\n", "\r\n"))
    assert admin.value(None, "rule", "list")["rules"] == rules, "rules from the file"


def test_removal_of_the_last_rule_opens_nothing(stage):
    cluster = SecureCluster(stage, nodes=1, plaintext="accept")
    cluster.start()
    set_rules(stage, cluster.admin, "# nothing\n", "--force")
    for line in (line_of(cluster, "worker"), cluster.line("")):
        line.failure(77, "denied", "acquire", "a")


def test_file_from_before_the_last_change_is_refused(stage, admin):
    path = write_rules(stage, admin.table("rule", "list"))
    admin.value(None, "rule", "set", path)
    error = admin.failure(75, "version_mismatch", "rule", "set", path, keys=["version"])
    assert "rule list" in error["message"], f"the message does not say what to do: {error['message']}"


# Backups


@pytest.fixture(scope="module")
def backup(module_stage):
    """A snapshot with RULES, a block and a credential."""
    cluster = SecureCluster(module_stage, "saved", nodes=1)
    cluster.start()
    set_rules(module_stage, cluster.admin, RULES)
    credential = cluster.admin.value(None, "credential", "create", "client/worker", "--note", "in the backup")
    cluster.admin.value(None, "rule", "block", "client/stolen")
    path = f"{module_stage.directory}/rights.backup"
    cluster.admin.value(None, "backup", "save", path)
    return types.SimpleNamespace(path=path, credential=credential)


@pytest.fixture
def copy(stage):
    """A cluster that has not been started."""
    return SecureCluster(stage, "restored", nodes=1)


def restore(backup, copy, *flags, has_tls=True):
    """The words of the command that restores the backup."""
    words = ["backup", "restore", backup.path, "--data", copy.nodes[1].data, "--nodes", copy.endpoints]
    return [*words, "--quarantine", "0s", *flags, *(["--tls", f"{copy.certs}/node-127.0.0.1"] if has_tls else [])]


def test_restore_of_rules_without_tls_says_what_to_do(backup, copy):
    error = copy.line("").failure(78, "tls_required", *restore(backup, copy, has_tls=False))
    assert "--drop rules" in error["message"], f"the message does not say what to do: {error['message']}"


def test_restore_lists_rules_blocks_and_credentials(backup, copy):
    text = copy.line("").table(*restore(backup, copy))
    for part in ("spiffe://company/*", "client/stolen", f'{backup.credential["id"]} client/worker "in the backup"', "are lost"):
        assert part in text, f"the restore does not list {part!r}: {text}"


def test_restore_can_drop_the_rules(backup, copy):
    value = copy.line("").value(None, *restore(backup, copy, "--drop", "rules", has_tls=False))
    assert (value["rules"], value["credentials"]) == ([], [backup.credential["id"]]), "rules and credentials with --drop rules"
    copy.identity = copy.options["tls"] = None
    copy.declare(1)
    copy.start()
    copy.line("").value(None, "settings", "set", "ttl-minimum", "1s")


def test_restore_without_rights_opens_nothing(backup, copy):
    copy.line("").value(None, *restore(backup, copy, "--drop", "rules"))
    copy.start(plaintext="accept")
    for line in (line_of(copy, "worker"), copy.line("")):
        line.failure(77, "denied", "acquire", "jobs/a")


def test_restore_can_drop_the_credentials(backup, copy):
    value = copy.line("").value(None, *restore(backup, copy, "--drop", "credentials"))
    assert (bool(value["rules"]), value["credentials"]) == (True, []), "rules and credentials with --drop credentials"
    copy.start()
    assert copy.admin.value(None, "credential", "list") == [], (
        "credentials of a cluster that was restored with --drop credentials"
    )


def test_restored_cluster_has_rules_credentials_and_additional_blocks(backup, copy):
    value = copy.line("").value(None, *restore(backup, copy, "--block", "client/web", "--block", "admin/eve"))
    assert value["blocked"] == ["admin/eve", "client/stolen", "client/web"], "blocks of the restored cluster"
    node = copy.start()
    shown = copy.admin.value(None, "rule", "list")
    assert (shown["rules"], shown["blocked"]) == (value["rules"], value["blocked"]), "rules and blocks after the restore"
    assert len(shown["rules"]) == RULE_COUNT, "number of rules after the restore"
    Connection(node.client_address, tls=copy.identity, credential=backup.credential["secret"].encode(), timeout=10).close()
