"""Metrics, alert rules and the dashboard, with a real Prometheus."""

import json
import pathlib
import re
import shutil
import subprocess
import urllib.parse
import urllib.request

import pytest

from harness import processes
from harness.access import new_token
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import Caller, metrics_of
from harness.paths import TOP
from harness.ports import free_base
from harness.timing import say, wait_for
from harness.tls import create

FILES = TOP / "Tools/monitoring"
PAGE = TOP / "Tools/manual/operate/metrics.md"


@pytest.mark.timeout(120)
def test_monitoring(stage):
    """Prometheus scrapes a cluster with TLS as documented. Each decision counts once, and alerts fire."""
    assert shutil.which("prometheus") and shutil.which("promtool"), "prometheus and promtool are not installed"
    promtool("check", "rules", FILES / "alerts.yml")
    promtool("test", "rules", FILES / "alerts-test.yml")
    alerts, tested = (set(re.findall(r"Leasehold\w+", (FILES / name).read_text())) for name in ("alerts.yml", "alerts-test.yml"))
    assert tested == alerts, "alerts with a test"
    folder = create(stage, "certs")
    cluster = Cluster(stage, "scraped", identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-{{id}}")
    cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    query = start_prometheus(cluster, pathlib.Path(folder), new_token(admin, "client/prometheus")[1])
    counted_once(cluster)
    documented(cluster)
    for panel in json.loads((FILES / "dashboard.json").read_text())["panels"]:
        for target in panel["targets"]:
            expression = target["expr"].replace("$job", "leasehold").replace("$__rate_interval", "1m")
            wait_for(lambda: query(expression), 30, f"data for the panel {panel['title']}", 0.2)
    outage = 'ALERTS{alertname=~"LeaseholdNoLeader|LeaseholdNodeDown", alertstate="firing"}'
    wait_for(lambda: query(outage) == [], 10, "the end of all alerts", 0.2)
    for node in cluster.running[:2]:
        node.kill()
    wait_for(lambda: len(query(outage) or []) == 3, 20, "alerts for the leader and for two nodes", 0.2)
    say(f"all panels have data, {len(alerts)} alerts fire in their tests, and an outage raises its alerts")


def promtool(*words, text=""):
    done = subprocess.run(["promtool", *words], input=text, capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode == 0, f"exit status of promtool {words[0]} {words[1]} ({done.stdout}{done.stderr})"


def start_prometheus(cluster, folder, secret):
    """Starts Prometheus with the configuration of the documentation. Returns a function that runs a query."""
    configuration = re.search(r"```yaml\n(.*?)```", PAGE.read_text(), re.S)[1]
    for node in cluster.running:
        configuration = configuration.replace(f"10.0.0.{node.id}:7601", node.http_address)
    (folder / "prometheus.yml").write_text(configuration + "global: {scrape_interval: 1s, evaluation_interval: 1s}\n")
    (folder / "prometheus.token").write_text(secret)
    (folder / "alerts.yml").write_text(re.sub(r"for: \w+", "for: 1s", (FILES / "alerts.yml").read_text()))
    address = f"127.0.0.1:{free_base() + 1}"
    with open(folder / "prometheus.log", "wb") as log:
        processes.start(
            ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={address}"],
            cwd=folder,
            stderr=log,
        )

    def query(expression):
        try:
            with urllib.request.urlopen(f"http://{address}/api/v1/query?query={urllib.parse.quote(expression)}", None, 5) as body:
                return json.load(body)["data"]["result"]
        except OSError:
            return None

    return query


def counted_once(cluster):
    """Followers count nothing, and neither does a node that replays its log."""
    leader = cluster.leader()
    caller = Caller(leader.http_address, tls=cluster.identity)
    kept = caller.post("acquire", name="kept", ttl="60s")
    caller.post("renew", name="kept", claim=kept["claim"])
    caller.post("acquire", 409, name="kept")
    caller.post("acquire", name="short", ttl="2s")
    caller.post("release", name="short", claim=caller.post("acquire", name="short", ttl="60s", wait="20s")["claim"])
    follower = next(node for node in cluster.running if node is not leader)
    follower.kill()
    follower.start()
    applied, _ = cluster.agree()

    def current_pages():
        pages = [metrics_of(Caller(node.http_address, tls=cluster.identity)) for node in cluster.running]
        return all(page.get("leasehold_raft_applied_index", 0) >= applied for page in pages) and pages

    pages = wait_for(current_pages, 10, "current metrics", 0.2)
    expected = {
        "grants_total": 3,
        'tenures_ended_total{reason="expired"}': 1,
        'tenures_ended_total{reason="released"}': 1,
        'refusals_total{code="held"}': 1,
        'grant_wait_seconds_bucket{le="0.0001"}': 2,
        "grant_wait_seconds_count": 3,
        'expiry_lag_seconds_bucket{le="0.5"}': 1,
        'renewal_margin_seconds_bucket{le="30.0"}': 0,
        "raft_is_leader": 1,
        "leases_held": len(pages),
        "claims_waiting": 0,
    }
    sums = {name: sum(page.get(f"leasehold_{name}", 0) for page in pages) for name in expected}
    assert sums == expected, "sums over all nodes"
    assert any(page["leasehold_renewal_margin_seconds_sum"] > 30 for page in pages), "no renewal was counted"


def documented(cluster):
    """The documentation lists exactly the metrics that a node has, and the alerts use no others."""
    text = Caller(cluster.leader().http_address, tls=cluster.identity).get("/metrics")
    promtool("check", "metrics", text=text)
    served = set(re.findall(r"# TYPE (\w+)", text)) | {"leasehold_snapshot_age_seconds"}
    assert set(re.findall(r"`((?:leasehold|process)_\w+)`", PAGE.read_text())) == served, "documented metrics"
    used = {name.removesuffix("_bucket") for name in re.findall(r"leasehold_\w+", (FILES / "alerts.yml").read_text())}
    assert used - served == set(), "unknown metrics in alerts"
