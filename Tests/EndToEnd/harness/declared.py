"""Clusters whose nodes are declared by name, each with a loopback address and a certificate of its own."""

import json
import os
import shutil

from harness import processes
from harness.cluster import Cluster, Node
from harness.command_line import CommandLine
from harness.timing import wait_for


class DeclaredNode(Node):
    """Its `id` is the number of its machine. The cluster assigns another one."""

    def __init__(self, cluster, number):
        super().__init__(cluster, number)
        self.host = f"127.0.1.{number}"
        self.client_address, self.peer_address, self.http_address = (
            f"{self.host}:{cluster.base + offset + number}" for offset in (0, 100, 200)
        )
        self.config = f"{cluster.directory}/{number}.conf"

    def arguments(self, **other):
        flags = [f"--{key.replace('_', '-')}={value}" for key, value in (self.cluster.options | other).items()]
        return [self.cluster.binary, "serve", "--config", self.config, *flags]

    def declare(self, *numbers):
        """Writes the node's configuration file with this list."""
        settings = {
            "nodes": ",".join(self.cluster.nodes[number].client_address for number in numbers),
            "node-name": self.client_address,
            "data": self.data,
            "tls": f"{self.cluster.certificates}/node-{self.host}",
        }
        with open(f"{self.config}.new", "w", encoding="utf-8") as file:
            file.writelines(f"{key} = {value}\n" for key, value in settings.items())
        os.replace(f"{self.config}.new", self.config)

    def lose_disk(self):
        if self.is_running:
            self.kill()
        shutil.rmtree(self.data)

    def await_log(self, text, seconds=30):
        wait_for(lambda: text in self.said(), seconds, f"{text!r} in the log of machine {self.id}", interval=0.1)


class DeclaredCluster(Cluster):
    """Machines, of which the first three are declared."""

    def __init__(self, stage, machines=5, **options):
        super().__init__(stage, "declared", nodes=0, **options)
        self.nodes = {number: DeclaredNode(self, number) for number in range(1, machines + 1)}
        self.certificates = f"{self.directory}/certs"
        status, _, error = processes.run([self.binary, "cert", "create", self.certificates, "--nodes", self.endpoints], 60)
        assert status == 0, error
        self.identity = f"{self.certificates}/admin-admin"
        self.is_founded = False
        self.declare(1, 2, 3)

    def declare(self, *numbers):
        """Gives all machines this list, and points `line` at it."""
        for node in self.nodes.values():
            node.declare(*numbers)
        self.declared = [self.nodes[number] for number in numbers]
        endpoints = ",".join(node.client_address for node in self.declared)
        self.line = CommandLine(self.binary, endpoints, LEASE_TLS=self.identity)

    def init(self):
        """Runs `leasehold init`, and returns its result."""
        self.is_founded = True
        return self.line.value(None, "init", seconds=60)

    def start(self, **other):
        """Starts the declared nodes that are stopped, founds the cluster once, and waits until they are the voters."""
        for node in self.declared:
            if not node.is_running:
                node.start(**other)
        if not self.is_founded:
            self.init()
        return self.settle()

    def report(self):
        """The result of `leasehold status`. None if it fails."""
        status, output, _ = self.line.run("status", "--timeout", "3s", "-o", "json")
        return json.loads(output) if status == 0 else None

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
