"""A node whose volume is rolled back to a snapshot."""

import shutil

from harness.command_line import CommandLine
from harness.gateway import start_http


class SnapshottedNode:
    """A running cluster of one node. Its log and its term are far ahead of the snapshot."""

    def __init__(self, stage):
        self.cluster = start_http(stage)
        self.node, self.line = self.cluster.nodes[1], CommandLine(stage.binary, self.cluster.endpoints)
        self._copy = f"{self.node.data}.copy"
        self.cluster.stop()
        shutil.copytree(self.node.data, self._copy)
        self.cluster.start()
        self.cluster.stop()
        self.cluster.start()
        self.advance(300)

    def advance(self, entries):
        """Appends entries to the log, and returns the last token."""
        client = self.cluster.client()
        return [client.acquire(f"filler/{self.node.starts}/{number}", 600)[1] for number in range(entries)][-1]

    def roll_back(self):
        self.node.lose_disk()
        shutil.move(self._copy, self.node.data)
        self.cluster.start()

    def restore(self):
        file = f"{self.cluster.directory}/backup"
        self.line.value(None, "backup", "save", file)
        self.node.lose_disk()
        flags = ["--data", self.node.data, "--nodes", self.cluster.endpoints, "--quarantine", "0s", "--force"]
        self.line.value(None, "backup", "restore", file, *flags)
        self.cluster.start()
