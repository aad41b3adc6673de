"""Load during faults, and the check of its history."""

import json
import os
import subprocess

from harness import history, processes
from harness.timing import milliseconds, say, wait_for


class SDKLoad:
    """One client of the Swift SDK in `leasehold-load`. The names of its leases begin with the workload."""

    def __init__(self, line, workload, tasks=2, ttl=15, leases=2000, pause_ms=0):
        self.workload, self._environment = workload, line.environment
        self._command = [f"{os.path.dirname(line.binary)}/leasehold-load", workload, *map(str, (tasks, ttl, leases, pause_ms))]
        self.process = self.result = None

    def start(self):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        self.process = processes.start(self._command, env=self._environment, **pipes)
        return self

    def finish(self):
        """Ends the load, and returns its result. The client keeps its leases."""
        print(file=self.process.stdin, flush=True)
        self.result = result = json.loads(self.process.stdout.readline())
        assert result["failures"] == [] and result["operations"] > 0, f"{self.workload}: {result['failures']}"
        say(f"{self.workload}: {result['operations']} operations, {result['unknown']} unknown, longest gap {result['gap_ms']} ms")
        return result

    def verify(self, cluster):
        """Checks that exactly the acknowledged claims are held, apart from unknown outcomes. Then releases them."""
        found = holders(cluster.client(), f"{self.workload}/")
        held = {name: [tuple(claim)] for name, claim in self.result["held"].items()}
        assert {name: found.get(name) for name in held} == held, "acknowledged and held claims"
        assert len(found) - len(held) <= self.result["unknown"], "leases are held although their release was acknowledged"
        self.process.communicate(timeout=30)
        assert self.process.returncode == 0, "exit status of the load"


def background_load(line):
    """One client that collects leases for 20 seconds, and one that acquires and releases as fast as it can."""
    return [SDKLoad(line, "hold", pause_ms=20), SDKLoad(line, "cycle")]


def holders(client, prefix):
    """The claims and tokens of the held leases, by name."""
    leases = client.list(prefix).items()
    return {name: [(each["claim"], each["token"]) for each in lease["holders"]] for name, lease in leases if lease["holders"]}


def caught_up(cluster, node):
    """Waits until a restarted node has applied everything that is committed now."""
    goal = max(status["commit"] for status in cluster.statuses().values())
    wait_for(lambda: (node.status() or {"applied": 0})["applied"] >= goal, 20, f"node {node.id} to catch up")


def report_writers(writers, least=50):
    """Prints what the writers did. Fails if they did too little."""
    operations = sum(writer.operations for writer in writers)
    unknown = sum(writer.unknown_count for writer in writers)
    assert operations >= least, f"only {operations} operations were acknowledged"
    say(
        f"{operations} acknowledged operations of {len(writers)} clients, {unknown} unknown, longest wait "
        f"{milliseconds(max(writer.longest_gap for writer in writers))}"
    )


def verify(cluster, writers):
    leases = cluster.client().list("own/")
    grants = history.verify(writers, leases)
    renewals = sum(writer.renewals for writer in writers)
    shared = sum(len(writer.shared) for writer in writers)
    surplus = set(leases) - {name for writer in writers for name in writer.own}
    unknown = {name for writer in writers for name in writer.unknown}
    assert surplus <= unknown, f"leases that nobody has requested: {sorted(surplus - unknown)[:3]}"
    say(
        f"independent check: {grants} grants are held under their tokens, after {renewals} renewals and {shared} grants of "
        f"contended names; {len(surplus)} of {len(unknown)} unknown acquires took effect"
    )
