"""The status shows what clients suffer, and an operator can end what they have left behind."""

import contextlib
import datetime
import os
import pathlib
import shutil
import time

import pytest

from harness.access import refusal, write_rules
from harness.client import Connection
from harness.gateway import API, Caller
from harness.problems import await_metric, await_problem
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for
from harness.tls import add, create, sign


def start(stage, **options):
    cluster = SecureCluster(stage, nodes=1, http=True, **options)
    return cluster, cluster.start()


def identity_until(cluster, name, hours):
    """The folder of a client whose certificate of a year ends in so many hours."""
    folder, now = add(cluster.stage, cluster.certs, "client", name), datetime.datetime.now(datetime.timezone.utc)
    period = now - datetime.timedelta(days=365), now + datetime.timedelta(hours=hours)
    sign(cluster.certs, folder, f"leasehold:client/{name}", *(f"{date:%Y%m%d%H%M%SZ}" for date in period))
    return folder


def problems(cluster):
    return {problem["code"]: problem["cause"] for problem in cluster.admin.value(None, "status")["problems"]}


def test_certificates_near_and_past_their_end_are_problems_only_with_rights(stage):
    cluster, node = start(stage, rule="client/app-* hold")
    folders = {
        name: identity_until(cluster, name, hours)
        for name, hours in {"app-1": 24, "app-2": 24, "nobody-1": 24, "app-3": -24, "app-4": -24, "nobody-2": -24}.items()
    }

    def visit():
        for name in ("nobody-1", "nobody-2", "app-1", "app-3"):
            refusal(node.client_address, tls=folders[name])
        for name in ("nobody-1", "nobody-2", "app-2", "app-4"):
            Caller(node.http_address, tls=folders[name]).ask("GET", API + "lease/a")
        found = problems(cluster)
        return "app-4" in found.get("clients_refused", "") and "app-3" in found["clients_refused"] and found

    found = wait_for(visit, 30, "lasting refusals in the status", interval=0.5)
    assert "client/app-1" in found["client_auth_expires"] and "client/app-2" in found["client_auth_expires"], found
    assert "expired" in found["clients_refused"] and "nobody" not in str(found), found
    await_metric(node, "client_auth_expires")
    node.await_log(" warning client_auth_expires ")


def test_one_identity_leaves_connections_to_others_at_a_low_limit(stage):
    cluster, node = start(stage, max_clients=88)
    greedy, other = cluster.client_identity("greedy"), cluster.client_identity("other")
    with contextlib.ExitStack() as stack:
        for _ in range(33):
            stack.callback(Connection(node.client_address, tls=greedy).close)

        def is_reported():
            assert refusal(node.client_address, tls=greedy) == "too_many_connections"
            return "client/greedy has 33 connections" in problems(cluster).get("clients_refused", "")

        wait_for(is_reported, 30, "the refusals in the status", interval=0.5)
        cluster.line(other).value(None, "acquire", "a")


def test_waiter_whose_credential_is_revoked_is_skipped(stage):
    cluster, node = start(stage)
    holder = cluster.admin.value(None, "acquire", "a", "--ttl", "1h")
    trust = pathlib.Path(stage.directory, "trust")
    trust.mkdir()
    shutil.copy(f"{cluster.certs}/ca.crt", trust)
    # The identity keeps a valid credential.
    credentials = [cluster.admin.value(None, "credential", "create", "client/app") for _ in range(2)]
    for number, credential in enumerate(credentials):
        caller = Caller(node.http_address, tls=str(trust), credential=credential["secret"])
        caller.post("acquire", 202, name="a", ttl="1h", wait="forever", block=False, holder=str(number))
    cluster.admin.value(None, "credential", "revoke", credentials[0]["id"])
    cluster.admin.value(None, "release", "a", "--claim", holder["claim"])
    assert [one["holder"] for one in cluster.admin.value(None, "get", "a")["holders"]] == ["1"]


def test_revoke_counts_first_and_ends_only_the_holders_of_a_prefix_or_an_identity(stage):
    cluster, node = start(stage)
    admin, app = cluster.admin, cluster.client_identity("app")
    admin.value(None, "rule", "add", "client/app", "manage")
    caller = Caller(node.http_address, tls=app)
    # More than a page of the list.
    for name in [f"leak/{number}" for number in range(1100)] + ["kept"]:
        caller.post("acquire", name=name, ttl="1h")
    admin.value(None, "acquire", "other", "--ttl", "1h")

    def names():
        return [lease["name"] for lease in admin.value(None, "list")]

    assert admin.failure(69, "force_required", "revoke", "--prefix", "leak/", keys=["holder_count"])["holder_count"] == 1100
    admin.failure(64, "usage", "revoke", "--prefix", "", "--force")
    admin.failure(64, "usage", "revoke", "kept", "--prefix", "leak/")
    cluster.line(app).failure(77, "denied", "revoke", "--identity", "client/app", "--force")
    safe = admin.value(None, "revoke", "--prefix", "leak/", "--force")
    assert safe["revoked"] == 1100 and safe["remaining_ms"] > 3_000_000 and len(names()) == 1102, "a holder keeps its time"
    assert admin.value(None, "revoke", "--prefix", "leak/", "--now", "--force")["revoked"] == 1100
    assert admin.value(None, "revoke", "--identity", "client/app", "--now", "--force")["revoked"] == 1
    assert names() == ["other"]
    admin.failure(66, "not_found", "revoke", "--identity", "client/app", "--force")


def test_lock_delay_is_visible_and_only_an_immediate_revocation_ends_it(stage):
    audit = pathlib.Path(stage.directory, "audit")
    cluster, node = start(stage, audit=str(audit))
    admin, caller = cluster.admin, Caller(node.http_address, tls=cluster.client_identity("app"))
    admin.value(None, "acquire", "foreign", "--ttl", "1s", "--lock-delay", "1h")
    names = ["name", "claim", "prefix", "http", "identity"]
    claims = {name: caller.post("acquire", name=name, ttl="1s", lock_delay="1h", holder="dead")["claim"] for name in names}
    wait_for(lambda: admin.table("list").count("lock-delay of dead") == len(names), 20, "all lock-delays in the list")
    assert [delay["claim"] for delay in admin.value(None, "get", "name")["lock_delays"]] == [claims["name"]]
    selections = {"name": ["name"], "claim": ["claim", "--claim", claims["claim"]], "prefix": ["--prefix", "pre", "--force"]}
    for name, selection in selections.items():
        for words in (["revoke", *selection], ["get", name], ["acquire", name]):
            status, _, error = admin.run(*words)
            assert status != 0 and "--now" in error, words
        admin.value(None, "revoke", *selection, "--now")
        admin.value(None, "acquire", name)
    Caller(node.http_address, tls=cluster.identity).post("revoke", name="http", now=True)
    assert admin.value(None, "revoke", "--identity", "client/app", "--now", "--force")["revoked"] == 1
    assert [lease["name"] for lease in admin.value(None, "list") if lease["lock_delays"]] == ["foreign"]
    wait_for(lambda: audit.read_text().count("lock_delay_ended") == len(names), 10, "a line for each revocation")


def test_command_without_an_effect_warns_and_succeeds(stage):
    cluster, _ = start(stage, rule="client/app hold")

    def warning(command):
        status, _, error = cluster.admin.run(*command.split())
        assert status == 0, error
        return error

    cluster.admin.value(None, "acquire", "held", "--ttl", "1h")
    for command in (
        "revoke held",
        "rule add client/other read",
        "rule set " + write_rules(stage, "client/app hold\n"),
        "rule block client/app",
        "rule unblock client/app",
        "quota set jobs/ 5",
        "quota set jobs/ unlimited",
        "settings set jobs 77",
    ):
        assert warning(command) == "", command
        assert "nothing has changed" in warning(command), command
    for command in ("node transfer-leader 1", "node promote 1", "record delete absent --if-version 0"):
        assert "nothing has changed" in warning(command), command
    assert "had no permissions" in warning("rule block client/misspelled")
    assert "is blocked" in warning("rule add client/misspelled hold")
    for command in ("quota set jobs/* 5", "rule add client/app hold jobs/*"):
        assert "not a pattern" in warning(command), command


def test_deleted_audit_log_is_created_again_and_a_deleted_file_of_the_journal_is_not(stage):
    audit = pathlib.Path(stage.directory, "audit")
    cluster, node = start(stage, audit=str(audit))
    audit.unlink()
    cluster.admin.value(None, "acquire", "after")
    wait_for(lambda: audit.exists() and '"after"' in audit.read_text(), 10, "a new audit log")
    os.rename(f"{node.data}/identity", f"{stage.directory}/identity")
    await_problem(node, "file_missing", f"{node.data}/identity")
    assert not os.path.exists(f"{node.data}/identity")


@pytest.mark.nightly
def test_lost_key_of_the_authority_is_replaced_as_the_manual_says(stage):
    cluster = SecureCluster(stage, nodes=3)
    cluster.start()
    holder = cluster.admin.value(None, "acquire", "a", "--ttl", "1h")
    fresh = pathlib.Path(create(stage, "fresh", "--nodes", ",".join({node.host for node in cluster.nodes.values()})))
    old, new = (pathlib.Path(folder, "ca.crt").read_text() for folder in (cluster.certs, fresh))
    folders, line = list(pathlib.Path(cluster.certs).glob("node-*")), cluster.line(f"{fresh}/admin-ana")

    def trust(text, targets):
        for folder in targets:
            (folder / "ca.crt").write_text(text)
        time.sleep(11)
        assert line.value(None, "get", "a")["holders"][0]["claim"] == holder["claim"]

    trust(old + new, folders + [fresh / "admin-ana"])
    for folder in folders:
        for file in ("tls.crt", "tls.key"):
            shutil.copy(fresh / folder.name / file, folder)
    time.sleep(11)
    trust(new, folders + [fresh / "admin-ana"])
    for node in cluster.nodes.values():
        node.kill()
        node.start()
        wait_for(lambda: line.run("status", "--check")[0] == 0, 30, "a healthy cluster")
