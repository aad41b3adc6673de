"""A real Prometheus with the shipped alert rules."""

import json
import pathlib
import shutil
import urllib.parse
import urllib.request

from harness import processes
from harness.access import new_credential
from harness.deployment import block
from harness.paths import TOP
from harness.ports import free_base

FILES = TOP / "Tools/packaging/monitoring"


def start_prometheus(cluster, interval="1s"):
    """Starts Prometheus with the configuration of the documentation. Returns a function that runs a query."""
    folder = pathlib.Path(cluster.identity).parent
    _, secret = new_credential(cluster.line, "client/prometheus")
    configuration = block("operate/metrics.md", "scrape_configs")
    for node in cluster.running:
        configuration = configuration.replace(f"10.0.0.{node.id}:7601", node.http_address)
    (folder / "prometheus.yml").write_text(f"{configuration}global: {{scrape_interval: {interval}, evaluation_interval: 1s}}\n")
    (folder / "prometheus.credential").write_text(secret)
    shutil.copy(FILES / "alerts.yml", folder)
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
