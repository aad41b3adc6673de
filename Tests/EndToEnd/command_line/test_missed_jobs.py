"""A job that shows `ok` has run, and `job list` shows that on an ordinary terminal."""

import re

from harness.background import await_waiters, start
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, metrics_of, start_http
from harness.shifted_clocks import with_faketime
from harness.stage import Stage
from harness.timing import wait_for

#: No occurrence of this schedule ends during a test.
RARELY = ("--schedule", "0 0 29 2 *", "--zone", "UTC", "--quiet")


def await_missed(line: CommandLine, caller: Caller, name: str, alerting: int) -> None:
    """Waits until the gauges count one missed job, and checks that the list and the scrape by name agree."""

    def gauges() -> list[float | None]:
        found = metrics_of(caller)
        return [found.get("leasehold_jobs_missed"), found.get('leasehold_jobs_alerting{state="missed"}')]

    wait_for(lambda: gauges() == [1, alerting], 30, "the gauges", 0.1)
    assert re.search(rf"\n{name} +missed", line.table("job", "list"))
    assert f'leasehold_job_missed{{name="{name}"}} 1\n' in caller.get(API + "metrics?jobs=*")


def test_run_that_is_lost_in_a_pause_is_missed_and_alerts_after_the_resume(stage: Stage) -> None:
    cluster = start_http(stage)
    line, caller = CommandLine(stage.binary, cluster.endpoints), Caller(cluster.nodes[1].http_address)
    line.table("pause", "jobs/")
    run = start(line, "run", "jobs/close", *RARELY, "--", "true")
    await_waiters(line, "jobs/close", 1)
    assert not line.value(None, "job", "list")[0]["missed"], "a run that still waits"
    run.terminate()
    run.wait(30)
    await_missed(line, caller, "jobs/close", alerting=0)
    line.table("resume", "jobs/")
    await_missed(line, caller, "jobs/close", alerting=1)
    assert line.run("run", "jobs/close", *RARELY, "--", "true")[0] == 0
    assert not line.value(None, "job", "list")[0]["missed"]


def test_run_that_was_due_during_an_outage_is_missed(stage: Stage) -> None:
    cluster = Cluster(stage, "outage", nodes=1, http=True)
    # The evening before an outage of ten hours.
    cluster.start(before=with_faketime("FAKETIME=-10h", "DONT_FAKE_MONOTONIC=1"))
    node, line = cluster.nodes[1], CommandLine(stage.binary, cluster.endpoints)
    caller = Caller(node.http_address)
    run = {"name": "jobs/report", "ttl": "1m", "occurrence": "yesterday", "period": "1d"}
    claim = caller.ask("POST", API + "acquire", run, Leasehold_Next_Run="3h")[1]["claim"]
    caller.post("release", name="jobs/report", claim=claim, succeeded=True)
    assert not line.value(None, "job", "list")[0]["missed"]
    node.kill()
    cluster.start()
    await_missed(line, Caller(node.http_address), "jobs/report", alerting=1)


def test_job_list_fits_120_columns_and_wide_has_the_rest(stage: Stage) -> None:
    line = CommandLine(stage.binary, start_http(stage).endpoints)
    name, holder = "jobs/billing/send-monthly-statements", "worker-12.eu-west-1.example.com:41234"
    assert line.run("run", name, "--once-for", "2026-Q4", "--holder", holder, "--", "true")[0] == 0
    assert start(line, "run", name, *RARELY, "--holder", holder, "--", "false").wait(30) == 1
    line.table("pause", "jobs/")
    header, row = line.table("job", "list").splitlines()[:2]
    assert re.split(r"  +", header) == ["NAME", "STATE", "LAST SUCCESS", "LAST FAILURE", "NEXT RUN"]
    assert "failing, paused" in row and len(row) <= 120
    wide = line.table("job", "list", "--wide")
    assert [words for words in (holder, "2026-Q4", "exit status 1") if words not in wide] == []
