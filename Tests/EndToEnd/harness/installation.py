"""The cluster of the manual's examples, with holders and Prometheus, for tests of an operator's procedures."""

import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import sys
import time

from harness import processes, python_client
from harness.command_line import CommandLine
from harness.declared import DeclaredCluster
from harness.examples import example
from harness.network import Names
from harness.prometheus import Prometheus
from harness.timing import wait_for
from harness.tls import log_lines, reload_files

#: The name that has the addresses of all nodes.
COMMON_NAME = "leases.example.com"
TIMEOUT = 60
PYTHON_HOLDER = """
import leasehold, signal, sys
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
with leasehold.Client().lease(sys.argv[1], wait=30) as lease:
    lease.lost.wait()
"""


class Procedure:
    """Steps of the manual. A test takes their commands from here, and fails if the page lacks one or has another order."""

    def __init__(self, text):
        self._remaining = " ".join(text.replace("`", "").split())

    def step(self, command):
        """Returns the command, which must come after that of the previous step."""
        assert command in self._remaining, f"the remaining steps lack {command!r}"
        self._remaining = self._remaining.partition(command)[2]
        return command


class Installation:
    """The machines a.example to e.example, at 10.0.0.1 to 10.0.0.5. The nodes with the numbers in `declared` run.

    As on real machines, each node and client has its own copy of its certificate files. The copies are in `deployed`.
    """

    def __init__(self, stage, lan, declared=(1, 2, 3), shares_certificate=False):
        self.directory = pathlib.Path(stage.directory)
        self.deployed = self.directory / "deployed"
        #: The copies of `ca.crt` that belong to no folder of `certs`.
        self.other_copies = [self.deployed / name / "ca.crt" for name in ("trust", "prometheus")]
        self._holders = {}
        self._names = Names(stage.directory)
        stage.binary = self._install_program(stage.binary)
        self.cluster = DeclaredCluster(stage, lan=lan, base=7400, same_ports=True)
        self.nodes = self.cluster.nodes
        self.cluster.identity = f"{self.deployed}/admin-ana"
        self.cluster.options["tls"] = f"{self.deployed}/node-{'any' if shares_certificate else '{host}'}"
        for node, letter in zip(self.nodes.values(), "abcde"):
            self.set_name(node, f"{letter}.example")
        self.cluster.declare(*declared)
        self.update_dns(self.cluster.declared)
        names = "any" if shares_certificate else ",".join(node.host for node in self.cluster.declared)
        self.shell(f"leasehold cert create certs --nodes {names} --admin ana --host {COMMON_NAME}")
        self.shell("leasehold cert client certs worker")
        self.copy_folders()
        self.replace_other_copies()

    def _install_program(self, binary):
        """Returns a `leasehold` that resolves the names of the machines."""
        program = self.directory / "bin/leasehold"
        program.parent.mkdir()
        program.write_text(f'#!/bin/sh\nexec {shlex.join([*self._names.prefix, binary])} "$@"\n')
        program.chmod(0o755)
        return str(program)

    def start(self):
        """Starts the nodes with TLS, Prometheus and the holders."""
        self.cluster.start()
        self.create_credentials()
        self.start_prometheus(self._job(map(self.target, self.cluster.declared)))
        self.start_holders(self.cluster.declared)
        self.check_monitoring()
        return self

    def shell(self, script):
        """Runs commands as the administrator. All must succeed."""
        environment = self.cluster.line.environment | {"PATH": f"{self.directory}/bin:{os.environ['PATH']}"}
        status, _, error = processes.run(["bash", "-ec", script], TIMEOUT, env=environment, cwd=self.directory)
        assert status == 0, f"exit status of {script!r} ({error.strip()})"

    # Nodes

    @staticmethod
    def set_name(node, host, port=7401):
        node.host = host
        node.client_address = f"{host}:{port}"
        node.peer_address = f"{host}:{port + 100}"
        node.http_address = f"{host}:{port + 200}"

    def update_dns(self, serving):
        """Publishes the name of each machine. The common name gets the addresses of the nodes in `serving`."""
        records = [f"{node.machine.address} {node.host}" for node in self.nodes.values()]
        self._names.set(*records, *(f"{node.machine.address} {COMMON_NAME}" for node in serving))

    @staticmethod
    def stop(node):
        node.process.send_signal(signal.SIGTERM)
        assert node.exit_within(20) == 0, f"exit status of {node.host}"

    def restart(self, node, **flags):
        self.stop(node)
        node.start(**flags)
        health = ["node", "health", node.client_address, "--ready"]
        wait_for(lambda: self.cluster.line.run(*health)[0] == 0, TIMEOUT, f"{node.host} to be ready", 0.2)
        self.cluster.settle()

    def restart_in_turn(self):
        for node in self.cluster.declared:
            self.restart(node)

    # Certificates and credentials

    def copy_folder(self, folder):
        shutil.copytree(self.directory / folder, self.deployed / os.path.basename(folder), dirs_exist_ok=True)

    def change_files(self, change):
        """Calls `change`, and waits until every node has loaded its new files."""
        known = {node: len(log_lines(node, "certificate_loaded")) for node in self.cluster.running}
        change()
        for node, count in known.items():
            reload_files(node, "certificate_loaded", count)

    def copy_folders(self, source="certs"):
        self.change_files(lambda: self.shell(f"mkdir -p deployed; cp -r {source}/*/ deployed"))

    def replace_other_copies(self):
        for copy in self.other_copies:
            copy.parent.mkdir(exist_ok=True)
            shutil.copy(self.directory / "certs/ca.crt", copy)

    def create_credentials(self):
        self.shell("umask 077; leasehold credential create client/billing > deployed/billing.credential")
        self.shell("umask 077; leasehold credential create client/prometheus > deployed/prometheus/prometheus.credential")

    # Holders

    def hold(self, label, endpoints, uses_http=False, **variables):
        """Starts a holder with the default TTL, which exits if it loses its lease."""
        name = f"jobs/{label}-{len(self._holders)}"
        command = [self.cluster.binary, "run", name, "--", "sleep", "3600"]
        if uses_http:
            command = [*self._names.prefix, sys.executable, "-c", PYTHON_HOLDER, name]
        environment = python_client.environment(LEASEHOLD_ENDPOINTS=endpoints, **variables)
        with open(self.directory / f"{os.path.basename(name)}.log", "wb") as log:
            self._holders[name] = processes.start(command, env=environment, stderr=log)
        wait_for(lambda: self.cluster.line.value(None, "get", name)["holders"], TIMEOUT, f"a holder of {name}", 0.1)

    def start_holders(self, nodes):
        """Starts holders with the endpoints of these nodes. Earlier holders keep running, and must keep their leases too."""
        self.update_dns(nodes)
        endpoints = ",".join(node.client_address for node in nodes)
        credential = {
            "LEASEHOLD_TLS": f"{self.deployed}/trust",
            "LEASEHOLD_CREDENTIAL_FILE": f"{self.deployed}/billing.credential",
        }
        self.hold("certificate", endpoints, LEASEHOLD_TLS=f"{self.deployed}/client-worker")
        self.hold("credential", endpoints, **credential)
        self.hold("http", COMMON_NAME, uses_http=True, **credential)

    def stop_holders(self):
        self.check_holders()
        for process in self._holders.values():
            process.terminate()
            process.wait(TIMEOUT)
        self._holders.clear()

    def check_holders(self):
        """Waits for a renewal by each holder, because a holder that cannot connect still has its lease for a while."""
        remaining = dict.fromkeys(self._holders, float("inf"))

        def have_all_renewed():
            for name, previous in list(remaining.items()):
                holders = self.cluster.line.value(None, "get", name)["holders"]
                assert holders and self._holders[name].poll() is None, f"{name} was lost"
                remaining[name] = holders[0]["remaining_ms"]
                if remaining[name] > previous:
                    del remaining[name]
            return not remaining

        wait_for(have_all_renewed, TIMEOUT, "a renewal by each holder", 0.3)

    # Prometheus

    @staticmethod
    def target(node):
        return node.http_address.replace(node.host, node.machine.address)

    @staticmethod
    def _job(targets):
        return re.sub(r"targets: \[.*?\]", f"targets: {json.dumps(sorted(set(targets)))}", example("prometheus-config"))

    def start_prometheus(self, configuration):
        self.prometheus = Prometheus(self.deployed / "prometheus", configuration)

    def scrape(self, nodes):
        self.prometheus.reload(self._job(map(self.target, nodes)))

    def check_monitoring(self):
        """Waits for a new sample of the leader, and until no critical alert is pending. No critical alert may have fired."""
        query = self.prometheus.query
        began = time.time()

        def has_new_sample():
            leaders = [member["peer_address"] for member in self.cluster.settle()["nodes"] if member["role"] == "leader"]
            targets = [self.target(node) for node in self.cluster.declared if node.peer_address in leaders]
            samples = query(f"leasehold_raft_is_leader == 1 and timestamp(leasehold_raft_is_leader) > {began}") or []
            return any(sample["metric"]["instance"] in targets for sample in samples)

        def is_quiet():
            fired = query('max_over_time(ALERTS{severity="critical", alertstate="firing"}[1h])')
            assert not fired, f"{fired[0]['metric']['alertname']} has fired"
            return fired == [] and has_new_sample() and query('ALERTS{severity="critical"}') == []

        wait_for(is_quiet, TIMEOUT, "a sample of the leader, and no critical alert", 0.2)

    # Checks

    def check_new_connections(self):
        """Connects to each node with the files of each client. Open connections would hide a missing step."""
        credential = ["--tls", f"{self.deployed}/trust", "--credential-file", f"{self.deployed}/billing.credential"]
        for node in self.cluster.declared:
            line = CommandLine(self.cluster.binary, node.client_address)
            line.value(None, "list", "jobs/", "--tls", f"{self.deployed}/client-worker")
            line.value(None, "list", "jobs/", *credential)
            for copy in self.other_copies:
                self.shell(
                    f"curl -fsS --noproxy '*' --cacert {copy} --connect-to ::{self.target(node)} https://{COMMON_NAME}/livez"
                )

    def check_everything_works(self):
        """Restarts the nodes in turn, and moves the lead to each node. No lease may be lost, and no critical alert may fire."""
        self.restart_in_turn()
        for member in self.cluster.settle()["nodes"]:
            self.cluster.line.value(None, "node", "transfer-leader", str(member["id"]))
            self.check_monitoring()
        self.check_holders()
        self.check_new_connections()
        wait_for(lambda: self.prometheus.query("up == 0") == [], TIMEOUT, "an answer from every target of Prometheus", 0.2)
