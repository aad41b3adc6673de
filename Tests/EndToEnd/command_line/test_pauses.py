"""`leasehold pause` and `resume`, and what the other commands do in between."""

import json
import pathlib

import pytest

from harness import processes
from harness.access import write_rules
from harness.background import await_holder, await_tenure, await_waiters, start
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.examples import example
from harness.first_session import Terminal
from harness.ports import free_base
from harness.secure_cluster import SecureCluster
from harness.timing import boot_time, wait_for

PAUSE = ["prefix", "by", "note", "paused_at_ms", "remaining_ms"]
#: The TTL is so long that no regular renewal can tell a waiter of its grant.
WAIT = ("--ttl", "1h", "--wait", "forever")


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "pauses", nodes=1, audit=f"{module_stage.directory}/pauses/audit")
    cluster.start()
    return cluster


@pytest.fixture
def prefix(stage):
    return pathlib.Path(stage.directory).name + "/"


def pause(line, prefix, *flags):
    line.table("pause", prefix, "--note", "upgrade", *flags)


def prefixes(result):
    return [one["prefix"] for one in result["pauses"]]


@pytest.mark.parametrize("wait", ["0s", "1s"])
def test_acquire_fails_with_the_author_and_the_note(line, prefix, wait):
    pause(line, prefix)
    error = line.failure(75, "paused", "acquire", f"{prefix}a", "--wait", wait, keys=PAUSE)
    assert (error["prefix"], error["note"]) == (prefix, "upgrade")
    assert f"by {error['by']}: upgrade" in error["message"]


@pytest.mark.parametrize("flags", ["", "--wait 1s", "--once-for Q4 --wait 1s"])
def test_no_flag_of_run_hides_a_pause(line, prefix, flags):
    line.table("acquire", f"{prefix}a", "--ttl", "1h")
    pause(line, prefix)
    status, output, error = line.run("run", f"{prefix}a", "--quiet", "--held-exit", "0", *flags.split(), "--", "echo", "ran")
    assert (status, output) == (75, "")
    assert "upgrade" in error and "(paused)" in error


def test_finished_occurrence_is_still_skipped(line, prefix):
    words = ("run", f"{prefix}a", "--once-for", "Q4", "--wait", "0s", "--", "echo", "ran")
    assert line.run(*words)[:2] == (0, "ran\n")
    pause(line, prefix)
    assert line.run(*words)[:2] == (0, "")


def test_waiters_keep_their_order_until_the_last_pause_ends(line, prefix):
    name = f"{prefix}inner/a"
    pause(line, prefix)
    pause(line, f"{prefix}inner/")
    waiters = []
    for label in ("first", "second"):
        waiters.append(start(line, "run", name, *WAIT, "--holder", label, "--", "true"))
        await_waiters(line, name, len(waiters))
    waiters.append(start(line, "acquire", name, *WAIT, "--holder", "third"))
    await_waiters(line, name, 3)

    assert prefixes(line.value(None, "resume", prefix)) == [f"{prefix}inner/"]
    lease = line.value(None, "get", name, "--wide")
    assert (lease["holders"], prefixes(lease)) == ([], [f"{prefix}inner/"])
    waited = [one["waited_ms"] for one in lease["queue"]]
    assert waited == sorted(waited, reverse=True) and waited[0] > 0
    line.failure(66, "not_found", "resume", prefix)

    line.table("resume", f"{prefix}inner/")
    assert [waiter.wait(15) for waiter in waiters] == [0, 0, 0]
    assert [tenure["holder"] for tenure in line.value(None, "history", name)] == ["second", "first"]
    assert await_holder(line, name)["holder"] == "third"


def test_wait_outlasts_a_timed_pause_and_both_ends_are_audited(cluster, line, prefix):
    began = boot_time()
    pause(line, prefix, "--for", "2s")
    assert line.run("run", f"{prefix}a", *WAIT, "--", "true")[0] == 0
    assert boot_time() - began >= 1.9

    def audited():
        lines = map(json.loads, pathlib.Path(cluster.directory, "audit").read_text().split("\n")[:-1])
        found = [one for one in lines if one.get("name") == prefix]
        return found if len(found) == 2 else None

    first, second = wait_for(audited, 30, "both lines in the audit log")
    assert (first["action"], first["note"], first["outcome"]) == ("pause", "upgrade", "2s")
    assert (second["action"], second["outcome"]) == ("resume", "expired")


def test_reads_show_the_pause(line, prefix):
    assert line.run("run", f"{prefix}job", "--once-for", "Q4", "--", "true")[0] == 0
    line.table("acquire", f"{prefix}a", "--ttl", "1h")
    pause(line, prefix, "--for", "1h")
    for words in [("get", f"{prefix}a"), ("list", prefix), ("job", "list", prefix), ("status",)]:
        result = line.value(None, *words)
        (shown,) = [one for one in (result[0] if isinstance(result, list) else result)["pauses"] if one["prefix"] == prefix]
        assert list(shown) == PAUSE and 0 < shown["remaining_ms"] <= 3_600_000
        assert f"{prefix} is paused for another" in line.table(*words)


@pytest.mark.parametrize(
    "command", ["acquire {} --ttl 1m --wait forever", "run {} --wait forever -- true"], ids=["acquire", "run"]
)
def test_terminal_shows_why_the_command_waits(line, prefix, command):
    pause(line, prefix)
    terminal = Terminal(line.environment)
    waiter = terminal.type(f"{line.binary} {command.format(prefix + 'a')}")
    terminal.expect("paused; waiting in the queue at position 1")
    line.table("resume", prefix)
    assert waiter.wait(15) == 0
    assert len(terminal.find("is paused until it is resumed, by .*: upgrade")) == 1
    terminal.close()


def test_refused_transfer_keeps_the_lease(line, prefix):
    name = f"{prefix}a"
    claim = line.value(None, "acquire", name, "--ttl", "1h")["claim"]
    start(line, "acquire", name, *WAIT)
    await_waiters(line, name, 1)
    pause(line, prefix)
    successor = line.value(None, "get", name, "--wide")["queue"][0]["claim"]
    line.failure(75, "paused", "transfer", name, "--claim", claim, "--to", successor, keys=PAUSE)
    assert line.value(None, "renew", name, "--claim", claim)["claim"] == claim


def test_revoke_after_pause_stops_a_singleton_everywhere(line, prefix):
    name = f"{prefix}a"
    active = start(line, "run", name, "--ttl", "9s", "--", "sleep", "1000")
    await_holder(line, name)
    standby = start(line, "run", name, *WAIT, "--", "true")
    await_waiters(line, name, 1)
    pause(line, prefix)
    line.table("revoke", "--prefix", prefix, "--force")
    assert active.wait(30) == 79
    assert await_tenure(line, name)["reason"] == "revoked"
    lease = line.value(None, "get", name)
    assert (lease["holders"], lease["waiter_count"]) == ([], 1)
    line.table("resume", prefix)
    assert standby.wait(15) == 0


def test_member_registers_after_the_pause(line, prefix):
    pause(line, prefix)
    member = start(line, "service", "register", f"{prefix}api", "--value", "10.0.0.1:80")
    assert "upgrade" in member.stderr.readline()
    line.table("resume", prefix)
    assert await_holder(line, f"{prefix}api")["value"] == "10.0.0.1:80"


def test_partitions_move_only_after_the_pause(line, prefix):
    group = f"{prefix}orders"

    def join(label):
        return start(line, "run", group, "--partitions", "2", "--holder", label, "--", "sleep", "1000")

    def owners():
        return sorted(holder["holder"] for number in (0, 1) for holder in line.value(None, "get", f"{group}/{number}")["holders"])

    join("first")
    wait_for(lambda: owners() == ["first", "first"], 30, "the first worker's partitions", interval=0.1)
    pause(line, prefix)
    assert "upgrade" in join("second").stderr.readline()
    assert "upgrade" in line.table("partitions", group)
    # These pauses leave out the registrations, so the second worker joins the group.
    for number in (0, 1):
        pause(line, f"{group}/{number}")
    line.table("resume", prefix)
    wait_for(lambda: len(line.value(None, "partitions", group)["workers"]) == 2, 30, "the second worker", interval=0.1)
    # A worker delays a move for five seconds at most.
    line.run("acquire", f"{group}/0", "--wait", "6s")
    assert owners() == ["first", "first"]
    assert [line.value(None, "history", f"{group}/{number}") for number in (0, 1)] == [[], []]
    for number in (0, 1):
        line.table("resume", f"{group}/{number}")
    wait_for(lambda: owners() == ["first", "second"], 30, "the rebalance", interval=0.1)
    reasons = [one["failure_reason"] for number in (0, 1) for one in line.value(None, "history", f"{group}/{number}")]
    assert reasons == [None]


def test_pause_and_its_waiter_survive_a_failover(stage):
    cluster = Cluster(stage, "failover")
    cluster.start()
    line = CommandLine(cluster.binary, cluster.endpoints)
    pause(line, "jobs/")
    waiter = start(line, "run", "jobs/a", *WAIT, "--", "true")
    await_waiters(line, "jobs/a", 1)
    cluster.leader().kill()
    cluster.leader()
    lease = line.value(None, "get", "jobs/a")
    assert (lease["holders"], lease["waiter_count"], prefixes(lease)) == ([], 1, ["jobs/"])
    line.table("resume", "jobs/")
    assert waiter.wait(15) == 0


def test_pause_needs_the_right_to_manage_its_whole_prefix(stage):
    cluster = SecureCluster(stage, nodes=1)
    cluster.start()
    rules = "client/oncall manage jobs/billing/\nclient/worker hold jobs/billing/\n"
    cluster.admin.table("rule", "set", write_rules(stage, rules), "--force")
    oncall, worker = (cluster.line(cluster.client_identity(name)) for name in ("oncall", "worker"))
    worker.table("acquire", "jobs/billing/a", "--ttl", "1h")
    assert await_holder(oncall, "jobs/billing/a")["identity"] == "client/worker"
    assert oncall.run("pause", "jobs/")[0] == worker.run("pause", "jobs/billing/")[0] == 77
    pause(oncall, "jobs/billing/")
    assert worker.run("resume", "jobs/billing/")[0] == 77
    assert worker.failure(75, "paused", "acquire", "jobs/billing/b", keys=PAUSE)["by"] == "client/oncall"

    pause(cluster.admin, "private/")
    assert prefixes(cluster.admin.value(None, "status")) == ["jobs/billing/", "private/"]
    assert prefixes(worker.value(None, "status")) == ["jobs/billing/"]
    assert "private/" not in worker.table("status")


def test_second_pause_names_the_one_that_it_replaces(line, prefix):
    pause(line, prefix)
    status, _, warning = line.run("pause", prefix, "--for", "1h", "--force")
    assert status == 0 and "replaces" in warning and "upgrade" in warning, warning


def own_pause(line, prefix):
    (found,) = line.value(None, "get", prefix)["pauses"]
    return found


@pytest.mark.parametrize("end", [(), ("--for", "1h")], ids=["unlimited", "timed"])
def test_shorter_pause_needs_force(line, prefix, end):
    pause(line, prefix, *end)
    assert "upgrade" in line.failure(69, "force_required", "pause", prefix, "--for", "1m")["message"]
    assert (own_pause(line, prefix)["remaining_ms"] or 3_600_000) > 60_000
    line.table("pause", f"{prefix}inner/", "--for", "1m")
    line.table("pause", prefix, "--for", "1m", "--force")
    assert own_pause(line, prefix)["remaining_ms"] <= 60_000


def test_longer_pause_keeps_the_note_unless_it_has_one(line, prefix):
    pause(line, prefix, "--for", "1h")
    for flags in (("--for", "1h"), ("--for", "2h"), ()):
        line.table("pause", prefix, *flags)
        assert own_pause(line, prefix)["note"] == "upgrade"
    assert own_pause(line, prefix)["remaining_ms"] is None
    line.table("pause", prefix, "--note", "")
    assert own_pause(line, prefix)["note"] is None


def test_pause_counts_what_it_covers(line, prefix):
    assert line.run("run", f"{prefix}job", "--once-for", "Q4", "--", "true")[0] == 0
    for _ in range(2):
        line.table("acquire", f"{prefix}a", "--ttl", "1h", "--capacity", "2")
    status, output, warning = line.run("pause", prefix)
    assert (status, warning) == (0, "") and "2 holders and 1 job" in output
    result = line.value(None, "pause", prefix)
    assert (result["holder_count"], result["job_count"]) == (2, 1)


def test_pause_warns_only_if_nothing_is_known_under_its_prefix(line, prefix):
    line.table("record", "put", f"{prefix}a", "4711", "--if-version", "0")
    status, _, warning = line.run("pause", f"/{prefix}", "--for", "1s")
    assert status == 0 and "knows no lease, job or record" in warning
    assert line.run("pause", prefix)[::2] == (0, "")


def test_asterisk_is_refused_unless_a_name_has_it(line, prefix):
    line.table("acquire", f"{prefix}a", "--ttl", "1h")
    assert "not a pattern" in line.failure(64, "usage", "pause", f"{prefix}*")["message"]
    line.failure(66, "not_found", "resume", f"{prefix}*")
    assert "not a pattern" in line.run("list", f"{prefix}*")[2]
    line.table("acquire", f"{prefix}*", "--ttl", "1h")
    for command in ("list", "pause"):
        assert line.run(command, f"{prefix}*")[::2] == (0, "")


def test_job_with_further_locks_finishes_in_the_procedure_of_the_manual(stage, line):
    *stop, resume = example("pause-leases").splitlines()
    go = pathlib.Path(stage.directory, "go")
    work = f'until [ -e {go} ]; do sleep 0.1; done; "$0" run billing/accounts/7 -- true'
    job = start(line, "run", "jobs/invoices", "--once-for", "Q4", "--", "sh", "-c", work, line.binary)
    await_holder(line, "jobs/invoices")
    line.value(None, "acquire", "billing/leader", "--ttl", "1h")

    def follow(script):
        words = ["bash", "-ec", f'leasehold() {{ "$0" "$@"; }}\n{script}', line.binary]
        return processes.start(words, env=line.environment)

    operator = follow("\n".join(stop))
    wait_for(lambda: prefixes(line.value(None, "get", "jobs/invoices")), 30, "the first pause", interval=0.1)
    assert operator.poll() is None
    go.touch()
    assert (job.wait(30), operator.wait(30)) == (0, 0)
    line.failure(75, "paused", "acquire", "billing/accounts/7", keys=PAUSE)
    assert line.value(None, "job", "list", "jobs/invoices")[0]["done"] == ["Q4"]
    assert line.value(None, "get", "billing/leader")["holders"][0]["revocation"]["note"] == "database upgrade"
    assert follow(resume).wait(30) == 0
    assert prefixes(line.value(None, "get", "jobs/invoices")) == []


def test_group_without_workers_shows_its_pause(line, prefix):
    assert "start one" in line.failure(66, "not_found", "partitions", f"{prefix}orders")["message"]
    pause(line, prefix)
    message = line.failure(66, "not_found", "partitions", f"{prefix}orders")["message"]
    assert f"{prefix} is paused" in message and "start one" not in message


def test_restore_lists_the_pauses_that_it_brings_back(stage, line, prefix):
    pause(line, prefix)
    line.table("backup", "save", f"{stage.directory}/saved")
    line.table("resume", prefix)
    words = ("backup", "restore", f"{stage.directory}/saved", "--nodes", f"127.0.0.1:{free_base() + 1}", "--data")
    assert f"{prefix} is paused until it is resumed" in line.table(*words, f"{stage.directory}/first")
    assert prefix in prefixes(line.value(None, *words, f"{stage.directory}/second"))


def test_reason_with_a_cut_character_does_not_fail_the_release(line, prefix):
    claim = line.value(None, "acquire", prefix, "--ttl", "1h")["claim"]
    line.table("release", prefix, "--claim", claim, "--reason", "gr\udcc3")
    assert line.value(None, "history", prefix)[0]["failure_reason"] == "gr\ufffd"


def test_list_marks_a_holder_that_is_being_revoked(line, prefix):
    line.table("acquire", f"{prefix}a", "--ttl", "1h", "--holder", "web-1")
    line.table("revoke", f"{prefix}a", "--by", "ana")
    assert "web-1 (revoked by ana)" in line.table("list", prefix)
