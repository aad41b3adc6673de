"""Clusters with TLS and spare machines, for tests of the membership automation."""

import json

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import wait_for


class DeclaredCluster(Cluster):
    """Machines, of which the first three are declared."""

    def __init__(self, stage, machines=5, **options):
        self.certificates = certs = f"{stage.directory}/declared/certs"
        super().__init__(stage, "declared", machines, f"{certs}/admin-admin", http=True, tls=f"{certs}/node-{{host}}", **options)
        status, _, error = processes.run([self.binary, "cert", "create", self.certificates, "--nodes", self.endpoints], 60)
        assert status == 0, error
        self.declare(1, 2, 3)

    def declare(self, *numbers):
        """Gives all machines this list, and points `line` at it."""
        super().declare(*numbers)
        endpoints = ",".join(node.client_address for node in self.declared)
        self.line = CommandLine(self.binary, endpoints, LEASEHOLD_TLS=self.identity)

    def start(self, **other):
        """Starts the declared nodes that are stopped, initializes the cluster once, and waits until they are the voters."""
        for node in self.declared:
            if not node.is_running:
                node.start(**other)
        if not self.is_initialized:
            self.init()
        return self.settle()

    def report(self):
        """The result of `leasehold status`. None if no node answers."""
        _, output, _ = self.line.run("status", "--timeout", "3s", "-o", "json")
        return json.loads(output) if output else None

    def settle(self, seconds=120):
        """Waits until the declared nodes are the only members, and all are ready voters. Returns the status."""
        wanted = sorted(node.peer_address for node in self.declared)

        def find():
            report = self.report()
            if not report or sorted(node["peer_address"] for node in report["nodes"]) != wanted:
                return None
            is_ready = report["voters"] == len(wanted) and all(node["role"] != "unreachable" for node in report["nodes"])
            is_ready = is_ready and report["quorum"] and report["failures_tolerated"] == (len(wanted) - 1) // 2
            return report if is_ready and report["automation"]["state"] == "idle" else None

        return wait_for(find, seconds, f"voters at {wanted}", interval=0.5)

    def await_automation(self, state, text, seconds=30):
        """Waits until the status has this state of the automation, and the text in its message."""

        def find():
            automation = (self.report() or {}).get("automation") or {}
            return automation.get("state") == state and text in automation["message"]

        wait_for(find, seconds, f"automation {state}: {text}", interval=0.5)

    def hold(self, name):
        """Starts a holder, which exits if it loses its lease of 15 s."""
        command = [self.binary, "run", name, "--ttl", "15s", "--", "sleep", "3600"]
        holder = processes.start(command, env=self.line.environment)
        wait_for(lambda: self.line.value(None, "get", name)["holders"], 30, f"a holder of {name}", interval=0.2)
        return holder
