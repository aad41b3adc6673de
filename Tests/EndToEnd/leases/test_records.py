"""Records through the command line and HTTP."""

import signal
import subprocess

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine, parsed
from harness.gateway import API, Caller
from harness.timing import say, wait_for

RECORD = ["name", "version", "created_version", "bytes", "ttl_ms", "content"]
WRITTEN = ["name", "version"]


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "records", http=True)
    cluster.start()
    return cluster


@pytest.fixture
def caller(cluster):
    return Caller(cluster.nodes[1].http_address)


def written_by_holder(line, name):
    """Acquires a lease, writes its record and releases it. Returns the claim and the record's version."""
    claim = line.value(None, "acquire", name, "--ttl", "60s")["claim"]
    version = line.value(WRITTEN, "record", "put", name, "é1", "--claim", claim)["version"]
    line.value(None, "release", name, "--claim", claim)
    return claim, version


def test_only_the_holder_writes_the_record_of_a_held_lease(line):
    line.failure(66, "not_found", "record", "get", "held")
    line.value(None, "acquire", "held", "--ttl", "60s")
    line.failure(64, "version_required", "record", "put", "held", "0")
    keys = ["name", "holder", "token", "remaining_ms"]
    line.failure(75, "held", "record", "put", "held", "0", "--if-version", "0", keys=keys)


def test_next_holder_gets_the_record_and_the_former_holder_cannot_overwrite_it(line):
    former, version = written_by_holder(line, "passed")
    second = line.value(None, "acquire", "passed", "--ttl", "60s")
    assert (second["record"]["content"], second["record"]["version"]) == ("é1", version), "record of the next grant"
    shown = [line.value(None, "get", "passed"), *line.value(None, "list", "passed")]
    assert [lease["record_version"] for lease in shown] == [version] * 2, "version in get and list"
    line.failure(79, "lost", "record", "put", "passed", "stale", "--claim", former, keys=["reason"])


def test_record_outlives_its_holder(line):
    _, version = written_by_holder(line, "kept")
    changed = line.failure(75, "version_mismatch", "record", "delete", "kept", "--if-version", "1", keys=["version"])
    assert changed["version"] == version, "current version"
    assert line.value(None, "get", "kept")["record_version"] == version, "version in get, without a holder"
    assert line.run("record", "get", "kept", "--raw")[1] == "é1", "raw content"
    assert [(found["name"], found["bytes"]) for found in line.value(None, "record", "list", "kept")] == [("kept", 3)], "list"


def test_long_record_is_refused(line):
    line.failure(64, "too_large", "record", "put", "long", "x" * 16_385, "--if-version", "0")


def test_names_of_other_interfaces_are_reserved(line):
    line.failure(64, "name_invalid", "acquire", "k8s/default/a")


def test_record_expires_after_its_ttl(line):
    _, version = written_by_holder(line, "brief")
    line.value(WRITTEN, "record", "put", "brief", "brief", "--ttl", "1s", "--if-version", version)
    wait_for(lambda: line.run("record", "get", "brief")[0] == 66, 10, "the end of the record's TTL", 0.2)


APPEND = 'printf x >> "$LEASE_RECORD"; sleep 0.1'


def run_with_record(name, script):
    return ["run", name, "--record", "--wait", "30s", "--", "sh", "-c", script]


def append_three_times(line, name):
    """Runs three commands that wait for each other."""
    workers = [processes.start([line.binary, *run_with_record(name, APPEND)], env=line.environment) for _ in range(3)]
    for worker in workers:
        assert worker.wait(timeout=30) == 0, "exit status of run"


def test_runs_continue_one_record_and_a_failed_run_changes_nothing(line):
    append_three_times(line, "counter")
    assert line.run(*run_with_record("counter", APPEND + "; exit 3"))[0] == 3, "exit status of a failed command"
    status, _, error = line.run(*run_with_record("counter", 'head -c 16385 /dev/zero > "$LEASE_RECORD"'))
    assert status == 64 and "too_large" in error, f"a record that is too long: {status} {error}"
    assert line.value(RECORD, "record", "get", "counter")["content"] == "xxx", "content after three runs"
    assert line.value(None, "get", "counter")["holders"] == [], "holders after the runs"


def test_command_that_ends_normally_after_sigterm_saves_its_record(line):
    script = "trap 'echo saved > \"$LEASE_RECORD\"; exit 0' TERM; echo; sleep 30 & wait"
    run = processes.start([line.binary, *run_with_record("checkpoint", script)], env=line.environment, stdout=subprocess.PIPE)
    run.stdout.readline()
    run.send_signal(signal.SIGTERM)
    assert run.wait(timeout=30) == 0, "exit status of run after SIGTERM"
    assert line.run("record", "get", "checkpoint", "--raw")[1] == "saved\n", "content after SIGTERM"


def test_watch_of_records_has_each_version_and_no_claims(line):
    append_three_times(line, "watched")
    words = ["watch", "watched", "--records", "--wide", "--after", "1", "--count", "3", "-o", "jsonl"]
    events = [parsed(text, words) for text in line.run(*words)[1].splitlines()]
    expected = [("record_created", "x"), ("record_written", "xx"), ("record_written", "xxx")]
    assert [(event["event"], event["record"]["content"]) for event in events] == expected, "events"


def test_http_write_needs_a_condition(caller):
    path = API + "record/web/condition"
    assert caller.ask("GET", path)[0] == 404, "status without a record"
    assert caller.ask("PUT", path, 1)[0] == 428, "status without a condition"
    status, written = caller.ask("PUT", path, 1, If_None_Match="*")
    assert status in (200, 201), f"status of the first write: {status}"
    assert caller.ask("PUT", path, 2, If_None_Match="*")[0] == 412, "status of a second creation"
    assert caller.ask("GET", path) == (200, "1"), "content"
    assert caller.response.getheader("ETag") == f'"{written["version"]}"', "ETag"


def test_http_write_of_a_held_lease_needs_the_claim_and_a_condition(caller):
    path = API + "record/web/held"
    _, written = caller.ask("PUT", path, 1, If_None_Match="*")
    version = f'"{written["version"]}"'
    lease = caller.post("acquire", name="web/held", ttl="60s")
    assert lease["record"]["content"] == "1", "record of a grant"
    assert caller.ask("PUT", path, 2, If_Match=version)[0] == 409, "status of a write by another client"
    claim = {"Leasehold_Claim": lease["claim"]}
    for method in ("PUT", "DELETE"):
        assert caller.ask(method, path, **claim)[0] == 428, f"status of {method} with a claim and no condition"
    assert caller.ask("PUT", path, 3, **claim, If_Match=version)[0] == 200, "status of a write by the holder"
    assert caller.ask("PUT", path, 3, **claim, If_Match=version)[0] == 412, "status of a late copy of that write"


def test_http_write_can_release_the_lease(caller):
    path = API + "record/web/released"
    claim = caller.post("acquire", name="web/released", ttl="60s")["claim"]
    caller.ask("PUT", path, 1, Leasehold_Claim=claim, If_None_Match="*")
    status, written = caller.ask("PUT", path + "?release=true", 2, Leasehold_Claim=claim, If_Match="*")
    assert (status, caller.get(API + "lease/web/released")["holders"]) == (200, []), "status and holders after the release"
    listed = caller.get(API + "records?prefix=web/released&content=true")["records"]
    assert [found["content"] for found in listed] == ["2"], "list"
    assert caller.ask("DELETE", path, If_Match=f'"{written["version"]}"')[0] == 200, "status of the deletion"
    assert caller.ask("GET", path)[0] == 404, "status after the deletion"


@pytest.mark.nightly
def test_unread_responses_take_limited_memory(stage):
    cluster = Cluster(stage, "unread", http=True)
    cluster.start()
    address = cluster.nodes[1].http_address
    caller = Caller(address)
    for number in range(450):
        assert caller.ask("PUT", f"/v1/kv/large/{number}", "x" * 16_000) == (200, True), "answer to a write"
    responses = []
    while not responses or responses[-1].status == 200:
        assert len(responses) < 64, "responses of 10 MB are sent without limit"
        reader = Caller(address)
        reader.send("GET", "/v1/kv/large/?recurse")
        responses.append(reader.connection.getresponse())
    assert responses[-1].status == 429, "status at the limit"
    say(f"{len(responses) - 1} unread responses of 10 MB filled the memory for them")


def test_record_survives_the_death_of_the_leader(stage):
    cluster = Cluster(stage, "failover")
    leader = cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    append_three_times(line, "counter")
    leader.kill()
    assert line.value(RECORD, "record", "get", "counter")["content"] == "xxx", "content after a failover"
