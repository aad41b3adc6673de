"""A cluster whose machines can lose power. Each node has a real file system of its own."""

import re
import shutil
import subprocess

from harness import processes
from harness.breakpoints import DiskCalls
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.loop_volumes import LoopVolume
from harness.timing import say, wait_for

#: The limit for each wait, in seconds. No test here measures a time.
PATIENCE = 90


class PowerCluster(Cluster):
    """Create it inside `private_mounts()`. `flushes_log` applies to every cut: see `LoopVolume.shut_down`."""

    def __init__(self, stage, nodes, file_system, flushes_log):
        super().__init__(stage, "power", nodes, snapshot_log=1 << 20)
        self.file_system = file_system
        self.flushes_log = flushes_log
        self.volumes = {node: LoopVolume(f"{self.directory}/{node.id}", file_system) for node in self.nodes.values()}
        for node, volume in self.volumes.items():
            node.data = f"{volume.path}/data"
        self.declare(*self.nodes)
        self.calls = DiskCalls(self.directory, self.all)
        #: The command that runs the nodes and the commands.
        self.prefix = list(self.calls.prefix)
        self._commands = []

    @property
    def all(self):
        return list(self.nodes.values())

    @property
    def line(self):
        return CommandLine(self.binary, self.endpoints, self.prefix)

    def start_nodes(self):
        """Starts the stopped nodes, as a service manager would. It neither waits for them, nor initializes the cluster."""
        for node in self.all:
            if not node.is_running:
                node.start(before=self.prefix)

    def start_command(self, *words):
        """Starts a command, which the next cut kills."""
        command = [*self.prefix, self.binary, *words]
        self._commands.append(processes.start(command, env=self.line.environment, stdout=subprocess.DEVNULL))
        return self._commands[-1]

    def await_breakpoint(self, breakpoint, command=None):
        """Returns the stopped call. Returns None if `command` has succeeded before the breakpoint."""

        def has_ended():
            return command is not None and command.poll() is not None

        wait_for(lambda: breakpoint.call or has_ended(), PATIENCE, f"the calls {breakpoint.remaining}", interval=0.005)
        if has_ended():
            assert command.returncode == 0, f"exit status of {command.args}"
            return None
        return breakpoint.call

    def kill(self, nodes=None):
        """Kills all commands, and all nodes unless some are given. The kernel keeps what they have written."""
        for node in nodes or self.all:
            if node.is_running:
                node.kill()
        while self._commands:
            command = self._commands.pop()
            command.kill()
            command.wait()
        self.calls.clear_breakpoint()

    def cut_power(self, moment, nodes=None):
        """Cuts the power of all nodes, unless some are given, and mounts their volumes again. The nodes stay stopped."""
        nodes = nodes or self.all
        say(f"power cut: {moment}")
        for node in nodes:
            self.volumes[node].shut_down(self.flushes_log)
        self.kill(nodes)
        for node in nodes:
            self.volumes[node].remount()

    def erase(self):
        """Kills all nodes, and deletes their data durably."""
        self.kill()
        for node, volume in self.volumes.items():
            shutil.rmtree(node.data, ignore_errors=True)
            volume.sync()

    def await_statuses(self):
        """Waits until all nodes answer, and returns their statuses. Fails at once if a node has exited."""

        def find():
            for node in self.all:
                assert node.is_running, f"node {node.id} has exited: {node.said()}"
            statuses = self.statuses()
            return len(statuses) == len(self.nodes) and statuses

        return wait_for(find, PATIENCE, "an answer of every node")

    def identities(self):
        """Each node's cluster, ID and incarnation. They change if a node is initialized again or replaced."""
        return [(status["cluster"], status["id"], status["incarnation"]) for status in self.await_statuses().values()]

    def check_no_errors(self):
        """Checks the logs since the last start. A majority hides the loss of one node's data, but that node logs an error."""
        for node in self.all:
            assert not re.search(r"Z error ", node.said()), f"node {node.id} has logged an error: {node.said()}"
