"""Metrics, alert rules and the dashboard, with a real Prometheus."""

import json
import re
import shutil
import subprocess

import pytest

from harness.declared import DeclaredCluster
from harness.gateway import Caller, metrics_of
from harness.paths import TOP
from harness.prometheus import FILES, start_prometheus
from harness.timing import wait_for

PAGE = TOP / "Tools/manual/operate/monitoring.md"


def promtool(*words, text=""):
    assert shutil.which("prometheus") and shutil.which("promtool"), "prometheus and promtool are not installed"
    done = subprocess.run(["promtool", *words], input=text, capture_output=True, text=True, timeout=80, check=False)
    assert done.returncode == 0, f"exit status of promtool {words[0]} {words[1]} ({done.stdout}{done.stderr})"


def start_cluster(stage, **options):
    """Starts three declared nodes with TLS, as the documentation assumes."""
    cluster = DeclaredCluster(stage, machines=3, **options)
    cluster.start()
    return cluster


def cause_decisions(node):
    """Causes three grants, of which one waits, and one renewal, refusal, expiration and release."""
    caller = Caller(node.http_address, tls=node.cluster.identity)
    kept = caller.post("acquire", name="kept", ttl="10m")
    caller.post("renew", name="kept", claim=kept["claim"])
    caller.post("acquire", 409, name="kept", ttl="15s")
    caller.post("acquire", name="short", ttl="2s")
    caller.post("release", name="short", claim=caller.post("acquire", name="short", ttl="60s", wait="20s")["claim"])


@pytest.fixture(scope="module")
def metrics(module_stage):
    """The text of a node's metrics, with those by name."""
    cluster = start_cluster(module_stage, backup_dir=f"{module_stage.directory}/backups")
    cause_decisions(cluster.leader())
    caller = Caller(cluster.leader().http_address, tls=cluster.identity)
    # Some series need a success, and others a run.
    caller.post(
        "release", name="job", claim=caller.post("acquire", name="job", ttl="1m", occurrence="1")["claim"], succeeded=True
    )
    caller.post("acquire", name="job", ttl="1m", occurrence="2")
    text = caller.get("/metrics") + caller.get("/leasehold/v1/metrics?jobs=*&leases=kept&groups=orders")
    cluster.stop()
    return text


def served_names(metrics):
    # A node reports the age of its snapshot only if it has one.
    return set(re.findall(r"# TYPE (\w+)", metrics)) | {"leasehold_snapshot_age_seconds"}


def test_alert_rules_pass_their_tests():
    promtool("check", "rules", FILES / "alerts.yml")
    promtool("test", "rules", FILES / "alerts-test.yml")


def test_every_alert_has_a_test():
    alerts, tested = (set(re.findall(r"Leasehold\w+", (FILES / name).read_text())) for name in ("alerts.yml", "alerts-test.yml"))
    assert tested == alerts, "alerts with a test"


def rule_groups() -> list[list[str]]:
    """The text of each rule, by group."""
    text = re.sub(r"(?m)^ *#.*\n", "", (FILES / "alerts.yml").read_text())
    return [re.split(r"(?m)^      - ", group)[1:] for group in re.split(r"(?m)^  - name: ", text)[1:]]


def test_no_group_has_more_rules_than_mimir_accepts() -> None:
    assert 0 < max(map(len, rule_groups())) <= 20


def test_recording_rules_precede_their_users_in_the_same_group() -> None:
    for rules in rule_groups():
        recorded: set[str] = set()
        for rule in rules:
            title, body = rule.split("\n", 1)
            assert set(re.findall(r"leasehold:\w+", body)) <= recorded, title
            recorded.add(title.removeprefix("record: "))


def test_promtool_accepts_the_metrics(metrics):
    promtool("check", "metrics", text=metrics)


def test_documentation_lists_exactly_the_served_metrics(metrics):
    assert set(re.findall(r"`((?:leasehold|process)_\w+)`", PAGE.read_text())) == served_names(metrics), "documented metrics"


def test_alerts_use_only_served_metrics(metrics):
    used = {name.removesuffix("_bucket") for name in re.findall(r"leasehold_\w+", (FILES / "alerts.yml").read_text())}
    assert used - served_names(metrics) == set(), "unknown metrics in alerts"


@pytest.mark.nightly
def test_prometheus_fills_every_panel(stage):
    cluster = start_cluster(stage)
    query = start_prometheus(cluster)
    cause_decisions(cluster.leader())
    for panel in json.loads((FILES / "dashboard.json").read_text())["panels"]:
        # The tests of the alerts by name fill the other panels.
        for target in (target for target in panel["targets"] if "leasehold:" not in target["expr"]):
            expression = target["expr"].replace("$job", "leasehold").replace("$__rate_interval", "1m")
            wait_for(lambda: query(expression), 30, f"data for the panel {panel['title']}", 0.2)


def test_single_values_of_the_dashboard_vanish_with_their_nodes():
    panels = [panel for panel in json.loads((FILES / "dashboard.json").read_text())["panels"] if panel["type"] == "stat"]
    assert {target.get("instant") for panel in panels for target in panel["targets"]} == {True}


def test_each_decision_is_counted_once(stage):
    """Followers count nothing, and neither does a node that replays its log."""
    # A new leader would start the deadlines again, and a restarted former leader would have lost its counters.
    cluster = start_cluster(stage, election_timeout="2s")
    leader = cluster.leader()
    cause_decisions(leader)
    follower = next(node for node in cluster.running if node is not leader)
    follower.kill()
    follower.start()
    applied, _ = cluster.agree()

    def current_pages():
        pages = [metrics_of(Caller(node.http_address, tls=cluster.identity)) for node in cluster.running]
        return all(page.get("leasehold_raft_applied_index", 0) >= applied for page in pages) and pages

    pages = wait_for(current_pages, 30, "current metrics", 0.2)
    expected = {
        "grants_total": 3,
        'tenures_ended_total{reason="expired"}': 1,
        'tenures_ended_total{reason="released"}': 1,
        'refusals_total{code="held"}': 1,
        'grant_wait_seconds_bucket{le="0.0001"}': 2,
        "grant_wait_seconds_count": 3,
        'expiration_lag_seconds_bucket{le="1.0"}': 1,
        'renewal_margin_seconds_bucket{le="30.0"}': 0,
        "raft_is_leader": 1,
        "claims_holding": len(pages),
        "claims_waiting": 0,
    }
    sums = {name: sum(page.get(f"leasehold_{name}", 0) for page in pages) for name in expected}
    assert sums == expected, "sums over all nodes"
    assert any(page["leasehold_renewal_margin_seconds_sum"] > 30 for page in pages), "no renewal was counted"
    # A leader that is stopped together with its followers waits an election timeout for a successor.
    cluster.check_logs()
    cluster.destroy()
