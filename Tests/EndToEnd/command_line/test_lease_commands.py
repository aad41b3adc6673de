"""The commands that acquire, read, change and release leases: their results and exit statuses."""

import json
import re
import time

import pytest

from harness.cluster import Cluster
from harness.command_line import BENCH, GRANT, RELEASE, TENURE, UPDATE, check_lease
from harness.timing import boot_time


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "commands", nodes=1)
    cluster.start()
    return cluster


def acquire(line, name):
    return line.value(GRANT, "acquire", name, "--ttl", "10m", "--holder", "me", "--value", "10.0.0.7:80")


def test_acquire_reports_the_tenure(line):
    began = boot_time()
    tenure = line.value(GRANT, "acquire", "work/nightly", "--ttl", "60s", "--holder", "me")
    took_ms = (boot_time() - began) * 1000
    assert (tenure["name"], tenure["holder"], tenure["ttl_ms"]) == ("work/nightly", "me", 60_000), "new tenure"
    assert 55_000 - took_ms < tenure["valid_for_ms"] < 60_000, f"valid_for_ms of 60 s is {tenure['valid_for_ms']}"


def test_default_label_is_host_and_process(line):
    other = line.value(GRANT, "acquire", "unlabeled", "--ttl=20s")
    assert re.fullmatch(r"\S+:\d+", other["holder"]), f"the default label is {other['holder']!r}, not HOST:PID"


def test_acquire_of_a_held_lease_names_the_holder(line):
    tenure = acquire(line, "held")
    held = line.failure(75, "held", "acquire", "held", keys=["name", "holder", "token", "remaining_ms"])
    assert (held["holder"], held["token"]) == ("me", tenure["token"]), "holder and token in the error"


def test_renewal_keeps_token_and_ttl(line):
    tenure = acquire(line, "renewed")
    renewed = line.value([key for key in TENURE if key != "holder"], "renew", "renewed", "--claim", tenure["claim"])
    assert (renewed["token"], renewed["ttl_ms"]) == (tenure["token"], tenure["ttl_ms"])


def test_get_shows_claim_and_value(line):
    claim = acquire(line, "read")["claim"]
    lease = line.value(None, "get", "read")
    check_lease(lease, ["get"])
    holder = lease["holders"][0]
    assert (holder["claim"], holder["value"]) == (claim, "10.0.0.7:80"), "claim and value"


def test_stale_get_reports_its_staleness(line):
    acquire(line, "stale")
    check_lease(line.value(None, "get", "stale", "--stale"), ["get", "--stale"], stale=True)


def test_get_shows_an_unknown_lease_as_free(line):
    nothing = line.value(None, "get", "never/seen")
    check_lease(nothing, ["get"])
    assert (nothing["capacity"], nothing["holders"], nothing["waiter_count"]) == (1, [], 0), "unknown lease"


def test_update_changes_the_value(line):
    line.value(UPDATE, "update", "updated", "--claim", acquire(line, "updated")["claim"], "--value", "elsewhere")
    assert line.value(None, "get", "updated")["holders"][0]["value"] == "elsewhere", "updated value"


def test_list_shows_the_leases_of_a_prefix_by_name(line):
    for name in ("listed/nightly", "listed/daily", "unlisted"):
        acquire(line, name)
    listed = line.value(None, "list", "listed/")
    assert [lease["name"] for lease in listed] == ["listed/daily", "listed/nightly"], "names of a list"
    for lease in listed:
        check_lease(lease, ["list"])


def test_list_as_jsonl_has_a_line_for_each_lease(line):
    for name in ("lines/a", "lines/b"):
        acquire(line, name)
    status, output, _ = line.run("list", "lines/", "-o", "jsonl")
    assert (status, len(output.splitlines())) == (0, 2), "exit status and lines of a list with -o jsonl"


@pytest.mark.parametrize(
    "words",
    ["get {name}", "list", "status", "renew {name} --claim {claim}", "acquire {name}/other", "--help", "--version"],
    ids=lambda words: words.split()[0].strip("-"),
)
def test_default_output_is_text(line, words):
    name = f"text/{words.split()[0]}"
    line.table(*words.format(name=name, claim=acquire(line, name)["claim"]).split())


def test_release_can_be_repeated(line):
    claim = acquire(line, "released")["claim"]
    released = line.value(RELEASE, "release", "released", "--claim", claim)
    assert (released["released"], released["reason"]) == (True, None), "release"
    assert line.value(RELEASE, "release", "released", "--claim", claim)["released"] is True, "repeated release"


def test_released_claim_cannot_be_renewed(line):
    claim = acquire(line, "ended")["claim"]
    line.value(RELEASE, "release", "ended", "--claim", claim)
    line.failure(79, "lost", "renew", "ended", "--claim", claim, keys=["reason"])


def test_next_grant_has_a_higher_token(line):
    tenure = acquire(line, "again")
    line.value(RELEASE, "release", "again", "--claim", tenure["claim"])
    newer = line.value(GRANT, "acquire", "again")
    assert int(newer["token"]) > int(tenure["token"]), f"token {newer['token']} was granted after {tenure['token']}"


def test_renew_and_release_report_that_a_claim_has_expired(line):
    short = line.value(GRANT, "acquire", "short", "--ttl", "2s")
    # The TTL began before the answer, so this ends after the deadline.
    time.sleep(2.1)
    gone = line.failure(79, "lost", "renew", "short", "--claim", short["claim"], keys=["reason"])
    assert gone["reason"] == "expired", "end reason of a lease after its TTL"
    late = json.loads(line.run("release", "short", "--claim", short["claim"], "-o", "json")[1])
    assert (late["released"], late["reason"]) == (False, "expired"), "release after the deadline"


@pytest.mark.parametrize("workload", ["acquire", "renew", "cycle", "read"])
def test_bench_runs_without_errors(line, workload):
    result = line.value(BENCH, "bench", workload, f"bench-{workload}/", "--count", "1000")
    assert (result["workload"], result["errors"], result["unknown"]) == (workload, 0, 0), "bench"
    assert result["ops"] > 0, f"bench {workload} did nothing: {result}"


@pytest.mark.parametrize(("flags", "minutes"), [("", 10), ("--grace=1s", 10), ("--grace=1h", 60)])
def test_revoked_lease_stays_held_for_its_ttl_and_its_grace_unless_it_is_freed_now(line, flags, minutes):
    name = f"revoked{flags}"
    claim = acquire(line, name)["claim"]
    result = line.value(None, "revoke", name, *flags.split())
    assert not result["ended"] and minutes - 2 < result["remaining_ms"] / 60_000 <= minutes
    assert line.run("renew", name, "--claim", claim)[0] == 79
    assert line.run("acquire", name)[0] == 75
    assert line.value(None, "revoke", name, "--now")["ended"]
    assert [tenure["reason"] for tenure in line.value(None, "history", name)] == ["revoked"]
    acquire(line, name)


@pytest.mark.parametrize(
    "words",
    [
        "renew {name} --claim {token}",
        "release {name} --claim {token}",
        "update {name} --claim {token} --value v",
        "revoke {name} --claim {token}",
        "transfer {name} --claim {claim} --to {token}",
        "record put {name} v --claim {token}",
        "acquire drain --budget-of {name} --max-unavailable 1 --member {token}",
        "check {name} --token {claim}",
    ],
    ids=lambda words: words.split()[0],
)
def test_claims_and_tokens_are_refused_in_place_of_each_other(line, words):
    tenure = acquire(line, f"confused/{words.split()[0]}")
    expected = "{token} is a fencing token" if "{token}" in words else "{claim} is a claim ID"
    assert expected.format(**tenure) in line.failure(64, "usage", *words.format(**tenure).split())["message"]
