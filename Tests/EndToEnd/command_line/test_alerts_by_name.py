"""The scrape by name, and its alerts in a real Prometheus."""

import concurrent.futures
import json
import re
import shutil
import statistics
import textwrap
import time
import urllib.parse

import pytest

from harness import processes
from harness.access import new_credential
from harness.command_line import CommandLine
from harness.declared import DeclaredCluster
from harness.examples import example
from harness.gateway import API, Caller, start_http
from harness.prometheus import FILES, start_prometheus
from harness.timing import say, wait_for


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = DeclaredCluster(module_stage, machines=3, rule=None)
    cluster.start()
    yield cluster
    cluster.stop()


@pytest.fixture
def caller(cluster):
    return follower_of(cluster)


def follower_of(cluster):
    return Caller(next(node for node in cluster.running if node is not cluster.leader()).http_address, tls=cluster.identity)


def scrape(caller, **selection):
    """The samples by their names and labels. No series may be repeated."""
    text = caller.get(API + "metrics?" + urllib.parse.urlencode(selection, doseq=True))
    samples = [line.removeprefix("leasehold_").rsplit(" ", 1) for line in text.splitlines() if not line.startswith("#")]
    assert len(dict(samples)) == len(samples), text
    return {series: int(value) for series, value in samples}


def fail(caller, name, reason="exit status 1", **keys):
    claim = caller.post("acquire", name=name, ttl="1m", **keys)["claim"]
    assert caller.ask("POST", API + "release", {"name": name, "claim": claim}, Leasehold_Failure_Reason=reason)[0] == 200


def register(caller, group, count, owned):
    keys = {"ttl": "1h", "worker": "7", "partition_count": count}
    caller.post("acquire", name=f"{group}/workers", capacity="unlimited", **keys)
    for number in owned:
        caller.post("acquire", name=f"{group}/{number}", **keys)


def test_each_job_has_its_series_once_and_its_name_stays_text(caller):
    name = 'jobs/"é\\{x}'
    fail(caller, name, occurrence="1", period="1h")
    failing = 'job_failing{name="jobs/\\"é\\\\{x}"}'
    found = scrape(caller, jobs=["jobs/", "job", "jobs/", "none/"])
    assert found[failing] == 1 and found["scrape_truncated"] == 0
    assert [found[f'prefix_jobs{{prefix="{prefix}"}}'] for prefix in ("job", "jobs/", "none/")] == [1, 1, 0]
    claim = caller.post("acquire", name=name, ttl="1m", occurrence="1", period="1h")["claim"]
    assert scrape(caller, jobs="jobs/")[failing] == 0, "the first retry"
    caller.post("release", name=name, claim=claim)
    caller.post("acquire", name=name, ttl="1m", occurrence="1", period="1h")
    assert scrape(caller, jobs="jobs/")[failing] == 1, "the second retry"


def test_star_selects_all_jobs(caller: Caller) -> None:
    fail(caller, "all/a", occurrence="1")
    found = scrape(caller, jobs="*")
    assert found['job_failing{name="all/a"}'] == 1
    assert found['prefix_jobs{prefix="*"}'] == scrape(caller, jobs="")['prefix_jobs{prefix=""}']


def test_job_reports_its_run_its_pause_and_its_last_success(cluster: DeclaredCluster, caller: Caller) -> None:
    def series() -> list[int | None]:
        found = scrape(caller, jobs="timed/")
        return [
            found.get(f'job_{each}{{name="timed/a"}}') for each in ("running_seconds", "paused", "last_success_timestamp_seconds")
        ]

    began = time.time()
    claim = caller.post("acquire", name="timed/a", ttl="1m", occurrence="1", period="1d")["claim"]
    running, paused, succeeded_at = series()
    assert 0 <= running <= time.time() - began + 1 and (paused, succeeded_at) == (0, None)
    cluster.line.value(None, "pause", "timed/")
    caller.post("release", name="timed/a", claim=claim, succeeded=True)
    running, paused, succeeded_at = series()
    assert began - 1 <= succeeded_at <= time.time() + 1 and (running, paused) == (None, 1)


def test_lease_counts_only_failed_and_expired_tenures(cluster, caller):
    assert scrape(caller, leases="leader", services="leader")['lease_holders{name="leader"}'] == 0
    fail(caller, "leader")
    fail(caller, "leader", "exit status 1 during shutdown")
    caller.post("acquire", name="leader", ttl="1s")
    caller.post("release", name="leader", claim=caller.post("acquire", name="leader", ttl="1m", wait="20s")["claim"])
    caller.post("acquire", name="leader", ttl="1m")
    caller.post("revoke", name="leader", now=True)
    caller.post("acquire", name="leader", ttl="1m")
    cluster.line.value(None, "pause", "lead")
    assert scrape(caller, leases="leader") == {
        "scrape_truncated": 0,
        'lease_holders{name="leader"}': 1,
        'lease_paused{name="leader"}': 1,
        'lease_recent_failures{name="leader"}': 2,
    }


def test_group_reports_its_worst_partition_outside_pauses(cluster, caller):
    register(caller, "orders", 40, owned=range(30))
    for number in (35, 35, 36, 39, 39, 39):
        fail(caller, f"orders/{number}", worker="7", partition_count=40)
    cluster.line.value(None, "pause", "orders/39")
    found = scrape(caller, groups=["orders", "gone"])
    series = ("partitions", "partitions_unowned", "partitions_paused", "paused", "recent_failures")
    assert [found[f'group_{each}{{name="orders"}}'] for each in series] == [40, 9, 1, 0, 2]
    assert [found[f'group_{each}{{name="gone"}}'] for each in series] == [0] * 5


def test_scrape_is_refused_as_a_whole(cluster, tmp_path):
    shutil.copy(f"{cluster.identity}/ca.crt", tmp_path)
    _, secret = new_credential(cluster.line, "client/reader")
    cluster.line.value(None, "rule", "add", "client/reader", "read", "a/")
    reader = Caller(cluster.leader().http_address, tls=tmp_path, credential=secret)
    for query, status in [
        ("leases=a/1&jobs=a/", 200),
        ("leases=a/1&leases=b", 403),
        ("jobs=", 403),
        ("jobs=*", 403),
        ("", 400),
        ("leases=", 400),
    ]:
        assert reader.ask("GET", API + "metrics?" + query)[0] == status, query


@pytest.mark.nightly
def test_scrape_says_that_it_has_left_out_partitions(caller):
    for group, count in [("large", 4096), ("small", 1)]:
        register(caller, group, count, owned=[])
    assert [scrape(caller, groups=groups)["scrape_truncated"] for groups in (["large"], ["large", "small"])] == [0, 1]


@pytest.mark.nightly
@pytest.mark.alone
@pytest.mark.timeout(600)
def test_scrape_of_many_jobs_delays_no_renewal_and_reports_its_limit(stage):
    cluster = start_http(stage, nodes=3)
    address = cluster.leader().http_address
    CommandLine(stage.binary, cluster.endpoints).value(None, "settings", "set", "state-bytes", str(256 << 20))

    def add_jobs(names):
        caller = Caller(address)
        for name in names:
            body = {"name": name, "ttl": "1m", "occurrence": "2027-01-08T09:00Z", "period": "1d"}
            claim = caller.ask("POST", API + "acquire", body, Leasehold_Next_Run="24h")[1]["claim"]
            caller.post("release", name=name, claim=claim, succeeded=True)

    names = [f"{'half' if number < 5000 else 'rest'}/team-{number % 50}/report-{number}" for number in range(10_001)]
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(add_jobs, (names[start::16] for start in range(16))))
    holder = Caller(address)
    claim = holder.post("acquire", name="held", ttl="15s")["claim"]
    # Processes of their own, so that the scrapes do not slow down this test's renewals.
    loops = [
        processes.start(["curl", "-fsS", "-o", "/dev/null", f"http://{node.http_address}{API}metrics?jobs=half/#[1-30]"])
        for node in cluster.running
    ]
    began, delays = time.monotonic(), []
    while any(loop.poll() is None for loop in loops):
        sent_at = time.monotonic()
        holder.post("renew", name="held", claim=claim)
        delays.append(time.monotonic() - sent_at)
    say(f"a scrape takes {(time.monotonic() - began) / 30:.3f} s")
    say(f"renewals take {statistics.median(delays):.4f} s, at most {max(delays):.3f} s")
    assert [loop.returncode for loop in loops] == [0] * 3 and max(delays) < 1
    for prefix, count, is_truncated in [("half/", 5000, 0), ("", 10_000, 1)]:
        found = scrape(holder, jobs=prefix)
        assert (sum(series.startswith("job_missed") for series in found), found["scrape_truncated"]) == (count, is_truncated)


def firing(query):
    """Each alert with its name or prefix. A list, so that a repeated alert shows."""
    labels = [each["metric"] for each in query('ALERTS{alertstate="firing"}') or []]
    assert {each["job"] for each in labels} <= {"leasehold"}
    # The disks and CPUs of a busy test machine raise alerts of their own.
    ours = [each for each in labels if re.search("Job|Holder|Group|Partition|Scrape|Prefix|Pause|Outage", each["alertname"])]
    return sorted((each["alertname"].removeprefix("Leasehold"), each.get("name", each.get("prefix", ""))) for each in ours)


@pytest.mark.nightly
@pytest.mark.timeout(1500)
def test_prometheus_names_what_has_stopped(stage):
    """Takes the real times, except for the hour of a long pause."""
    cluster = DeclaredCluster(stage, machines=3)
    cluster.start()
    caller, line = follower_of(cluster), cluster.line
    line.value(None, "rule", "add", "client/prometheus", "read")
    missed = {"name": "jobs/missed", "ttl": "1m", "occurrence": "1", "period": "1d"}
    claim = caller.ask("POST", API + "acquire", missed, Leasehold_Next_Run="0ms")[1]["claim"]
    began = time.monotonic()
    caller.post("release", name="jobs/missed", claim=claim, succeeded=True)
    caller.post("acquire", name="jobs/hung", ttl="1h", occurrence="1", period="1m")
    for name in ("jobs/a", "jobs/b", "other/a"):
        fail(caller, name, occurrence="1", period="1d")
    register(caller, "orders", 2, owned=[0])
    for _ in range(3):
        fail(caller, "billing/crashing")
        fail(caller, "orders/1", worker="7", partition_count=2)
    fail(caller, "billing/healthy")
    for name in ("billing/crashing", "billing/healthy"):
        caller.post("acquire", name=name, ttl="1h")
    line.value(None, "pause", "paused/")
    names = example("prometheus-names").replace("[jobs/]", "[jobs/, typo/]").replace("[orders]", "[orders, paused/group]")
    names = names.replace("[billing/leader]", "[billing/leader, billing/crashing, billing/healthy, paused/leader]")
    refused = example("prometheus-names").replace("names@", "refused@").replace("[orders]", '[""]')
    query = start_prometheus(
        cluster, "5s", textwrap.indent(names + refused, "  "), lambda rules: rules.replace("for: 1h", "for: 1m")
    )

    def expect(alerts, by_seconds):
        try:
            wait_for(lambda: firing(query) == sorted(alerts), began + by_seconds - time.monotonic(), "the alerts", 1)
        finally:
            say(f"after {time.monotonic() - began:.0f} s: {firing(query)}")

    at_once = [("HoldersFailing", "billing/crashing"), ("GroupFailing", "orders")]
    wait_for(lambda: set(at_once) <= set(firing(query)), 110, "the alerts without a delay", 1)
    lasting = [("NoHolder", "billing/leader"), ("NoHolder", "services/api"), ("GroupUnowned", "orders")]
    lasting += [("LongPause", ""), ("PrefixEmpty", "typo/"), ("ScrapeFails", "")]
    expect(at_once + lasting, 240)
    lasting += [("JobFailing", "jobs/a"), ("JobFailing", "jobs/b"), ("JobsFailing", ""), ("JobOverdue", "jobs/hung")]
    expect(at_once + lasting, 480)
    for panel in json.loads((FILES / "dashboard.json").read_text())["panels"]:
        for expression in (target["expr"] for target in panel["targets"] if re.match("leasehold:(?!job_missed)", target["expr"])):
            assert query(expression.replace("$job", "leasehold")), f"no data for {expression}"
    expect([*lasting, ("JobMissed", "jobs/missed")], 1120)
    cluster.destroy()
    expect([("Outage", "")], 1320)
