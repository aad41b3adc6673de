"""Scheduled jobs over HTTP and from Python, and the examples of their page in the manual."""

import json
import sys
import time

import pytest

from harness import processes
from harness.access import new_credential, set_rules
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.examples import example
from harness.gateway import (
    API,
    Caller,
    SecureCluster,
    followers,
    metrics_of,
    queue_length,
    reachable,
    refused,
    start_gateway,
    start_http,
)
from harness.python_client import environment
from harness.timing import avoid_midnight, wait_for


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "jobs", http=True)
    cluster.start()
    return cluster


@pytest.fixture
def address(cluster):
    return followers(cluster)[0].http_address


@pytest.fixture
def caller(address):
    return Caller(address)


def run_job(caller, name, succeeded=True, **options):
    claim = caller.post("acquire", name=name, **{"occurrence": "Q4", "ttl": "10m", **options})["claim"]
    assert caller.post("release", name=name, claim=claim, succeeded=succeeded)["released"]


def jobs(caller, prefix):
    return caller.get(f"{API}jobs?prefix={prefix}")["jobs"]


def python(address, code):
    """The command and the environment of a program that has a `client`."""
    start = f"import leasehold\nclient = leasehold.Client('http://{address}')\n"
    return [sys.executable, "-B", "-c", start + code], environment()


def test_requests_of_the_manual_record_a_success_and_skip_the_second_run(address):
    script = example("job-http").replace("127.0.0.1:7601", address)
    status, output, error = processes.run(["bash", "-ec", f"{script}\n{script}"], 60)
    assert status == 0, error
    assert output.count("writing the report") == 1 and "already_done" in output, output
    (job,) = json.loads(output.splitlines()[-1])["jobs"]
    assert job["period_ms"] == 31 * 86_400_000 and job["done"] == ["2026-12"]


def test_python_job_runs_after_a_failure_and_then_only_by_force(address, caller):
    avoid_midnight()
    # With the tolerance for an early scheduler, these occurrences begin at midnight.
    schedule = 'once_per="week", at="Mon 00:01", zone="UTC"'
    call = f'result = client.run_job("reports/weekly", lambda lease: make_report(lease.token), {schedule})\n'
    code = f"""
make_report = lambda token: 1 / 0
try:
    {call}
except ZeroDivisionError:
    make_report = lambda token: "made"
{call}print(result.value)
{call}print(result.value)
print(client.run_job("reports/weekly", lambda lease: "by hand", {schedule}, force=True).value)
"""
    command, variables = python(address, code)
    assert processes.run(command, 60, env=variables) == (0, "made\nNone\nby hand\n", "")
    (job,) = jobs(caller, "reports/weekly")
    assert (job["last_success"]["forced"], job["last_failure"]["reason"]) == (True, "failed")


def test_waiters_learn_of_a_success_with_a_record(address, caller):
    job = {"name": "waited", "occurrence": "Q4", "wait": "31d", "ttl": "10m"}
    claim = caller.post("acquire", holder="first", **job)["claim"]
    polling = caller.post("acquire", 202, block=False, **job)["claim"]
    blocked = [Caller(address), Caller(address)]
    for other, fields in zip(blocked, ({}, {"Idempotency_Key": "waited"})):
        # A waiter learns of the success at its next renewal.
        other.send("POST", API + "acquire", {**job, "ttl": "6s"}, **fields)
    command, variables = python(address, "exit(client.run_job('waited', lambda lease: 1, once_for='Q4', ttl=6).ran)")
    program = processes.start(command, env=variables)
    wait_for(lambda: queue_length(caller, "waited") == 4, 30, "four waiters")
    path = API + "record/waited?release=true&succeeded=true"
    assert caller.ask("PUT", path, "offset", Leasehold_Claim=claim, If_None_Match="*")[0] == 200
    errors = [json.load(other.connection.getresponse()) for other in blocked]
    errors += [caller.post("renew", 409, name="waited", claim=polling), caller.post("acquire", 409, **job)]
    assert [(error["error"], error["holder"]) for error in errors] == [("already_done", "first")] * 4
    assert program.wait(30) == 0, "exit status of the Python program, which must skip its run"
    assert jobs(caller, "waited")[0]["last_failure"] is None


def test_waiting_and_later_claims_learn_that_the_attempts_are_used_up(caller):
    job = {"name": "limited", "occurrence": "Q4", "max_attempts": 1, "wait": "1h", "ttl": "10m"}
    claim = caller.post("acquire", **job)["claim"]
    waiting = caller.post("acquire", 202, block=False, **job)["claim"]
    caller.post("release", name="limited", claim=claim)
    for error in (caller.post("renew", 409, name="limited", claim=waiting), caller.post("acquire", 409, **job)):
        assert (error["error"], error["occurrence"], error["attempts"]) == ("attempts_exhausted", "Q4", 1)


def test_invalid_options_are_explained(caller):
    invalid = [{"force": True}, {"period": "1h"}, {"max_attempts": 1}, {"occurrence": ""}, {"occurrence": "a" * 65}]
    invalid += [{key: value, "occurrence": "a"} for key, value in (("period", "0s"), ("max_attempts", 0), ("capacity", 2))]
    for options in invalid:
        assert next(iter(options)) in caller.post("acquire", 400, name="invalid", ttl="15s", **options)["message"]


@pytest.fixture(params=["node", "gateway"])
def entrance(request, stage, cluster, address):
    """A caller of a follower, or of a gateway."""
    return Caller(address if request.param == "node" else start_gateway(stage, cluster)[0])


def test_latest_request_states_the_next_run_even_if_it_is_skipped(entrance, name):
    def acquire(next_run, seconds, status):
        body = {"name": name, "occurrence": "Friday", "period": "72h", "ttl": "10m"}
        began = time.time()
        found, answer = entrance.ask("POST", API + "acquire", body, Leasehold_Next_Run=next_run)
        ended = time.time()
        assert found == status, answer
        (job,) = jobs(entrance, name)
        assert began - 1 <= job["next_run_at_ms"] / 1000 - seconds <= ended + 1
        assert (job["period_ms"], job["missed"]) == (72 * 3_600_000, False)
        return answer

    claim = acquire("71h30m", 71.5 * 3_600, 200)["claim"]
    entrance.post("release", name=name, claim=claim, succeeded=True)
    assert acquire("2h", 2 * 3_600, 409)["error"] == "already_done"


def test_request_without_a_next_run_clears_it_only_for_another_occurrence(entrance, name):
    job = {"name": name, "period": "24h", "ttl": "10m"}
    _, grant = entrance.ask("POST", API + "acquire", job | {"occurrence": "Monday"}, Leasehold_Next_Run="24h")
    entrance.post("release", name=name, claim=grant["claim"], succeeded=True)
    stated = jobs(entrance, name)[0]["next_run_at_ms"]
    entrance.post("acquire", 409, occurrence="Monday", **job)
    assert stated is not None and jobs(entrance, name)[0]["next_run_at_ms"] == stated
    entrance.post("acquire", occurrence="Tuesday", **job)
    assert jobs(entrance, name)[0]["next_run_at_ms"] is None


def test_invalid_next_run_is_explained_and_grants_nothing(entrance, name):
    def check(value, cause, **options):
        body = {"name": name, "ttl": "10m", **options}
        refused(entrance, "POST", API + "acquire", 400, "usage", cause, body, Leasehold_Next_Run=value)

    for value in ("", "3600", "-1h", "tomorrow", "2030-01-01T00:00:00Z"):
        check(value, "Leasehold-Next-Run takes a duration", occurrence="Monday", period="24h")
    for options in ({}, {"occurrence": "Monday"}):
        check("24h", "Leasehold-Next-Run needs 'occurrence' and 'period'", **options)
    assert jobs(entrance, name) == []
    assert entrance.get(f"{API}lease/{name}")["holders"] == []


def test_new_job_without_room_is_refused(stage):
    cluster = start_http(stage)
    caller = Caller(cluster.nodes[1].http_address)
    CommandLine(stage.binary, cluster.endpoints).value(None, "settings", "set", "jobs", "1")
    run_job(caller, "kept")
    error = caller.post("acquire", 429, name="refused", ttl="15s", occurrence="1")
    assert (error["error"], error["largest"]) == ("state_full", "jobs") and "job forget" in error["message"]
    caller.post("acquire", name="kept", ttl="15s", occurrence="another")


def test_long_list_comes_in_pages(stage, cluster, caller):
    names = [f"paged/{number:03}/{'n' * 240}" for number in range(120)]
    for name in names:
        run_job(caller, name, holder="h" * 255)
    first = caller.get(f"{API}jobs?prefix=paged/")
    second = caller.get(f"{API}jobs?prefix=paged/&after={first['next']}")
    assert [job["name"] for job in first["jobs"] + second["jobs"]] == names and second["next"] is None
    assert [job["name"] for job in CommandLine(stage.binary, cluster.endpoints).value(None, "job", "list", "paged/")] == names


def test_reading_needs_the_right_to_the_prefix_and_forgetting_needs_manage(stage):
    cluster = SecureCluster(stage)
    set_rules(stage, cluster.admin, "client/worker hold own/\nclient/worker manage own/old\n")
    _, secret = new_credential(cluster.admin)
    caller = Caller(cluster.nodes[1].http_address, tls=cluster.trust, credential=secret)
    for name in ("own/new", "own/old"):
        run_job(caller, name)
    for prefix in ("", "other/"):
        assert caller.get(f"{API}jobs?prefix={prefix}", 403)["error"] == "denied"
    assert caller.post("job/forget", 403, name="own/new")["error"] == "denied"
    assert caller.post("job/forget", name="own/old") == {"name": "own/old"}
    assert caller.post("job/forget", 404, name="own/old")["error"] == "not_found"
    assert [job["name"] for job in jobs(caller, "own/")] == ["own/new"]


@pytest.mark.nightly
@pytest.mark.timeout(240)
def test_metric_counts_an_overdue_job_after_a_restart_until_it_is_forgotten(stage):
    node = start_http(stage).nodes[1]
    run_job(Caller(node.http_address), "minutely", period="1m")
    node.kill()
    node.start()
    wait_for(lambda: reachable(node.http_address), 30, "the restart")

    def overdue():
        return metrics_of(Caller(node.http_address)).get("leasehold_jobs_overdue")

    wait_for(lambda: overdue() == 0, 30, "the metric")
    wait_for(lambda: overdue() == 1, 150, "an overdue job", 1)
    assert jobs(Caller(node.http_address), "")[0]["overdue"]
    Caller(node.http_address).post("job/forget", name="minutely")
    wait_for(lambda: overdue() == 0, 30, "the end of the alert")
