"""A real Prometheus with the shipped alert rules."""

import json
import pathlib
import signal
import urllib.parse
import urllib.request

from harness import processes
from harness.access import new_credential
from harness.examples import example
from harness.paths import TOP
from harness.ports import free_base

FILES = TOP / "Tools/packaging/monitoring"


class Prometheus:
    """Runs in a folder that has the files which its configuration names."""

    def __init__(self, folder, configuration, interval="1s", edit_rules=str):
        self._file = folder / "prometheus.yml"
        self._interval = interval
        self._address = f"127.0.0.1:{free_base() + 1}"
        self._write(configuration)
        (folder / "alerts.yml").write_text(edit_rules((FILES / "alerts.yml").read_text()))
        flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={self._address}"]
        with open(folder / "prometheus.log", "wb") as log:
            self._process = processes.start(["prometheus", *flags], cwd=folder, stderr=log)

    def _write(self, configuration):
        self.configuration = configuration
        self._file.write_text(f"{configuration}global: {{scrape_interval: {self._interval}, evaluation_interval: 1s}}\n")

    def reload(self, configuration):
        self._write(configuration)
        self._process.send_signal(signal.SIGHUP)

    def query(self, expression):
        """None if Prometheus does not answer."""
        url = f"http://{self._address}/api/v1/query?query={urllib.parse.quote(expression)}"
        try:
            with urllib.request.urlopen(url, None, 5) as body:
                return json.load(body)["data"]["result"]
        except OSError:
            return None


def start_prometheus(cluster, interval="1s", more_scrapes="", edit_rules=str):
    """Starts Prometheus with the configuration of the documentation. Returns a function that runs a query."""
    folder = pathlib.Path(cluster.identity).parent
    _, secret = new_credential(cluster.line, "client/prometheus")
    configuration = example("prometheus-config") + more_scrapes
    for node in cluster.running:
        configuration = configuration.replace(f"10.0.0.{node.id}:7601", node.http_address)
    (folder / "prometheus.credential").write_text(secret)
    return Prometheus(folder, configuration, interval, edit_rules).query
