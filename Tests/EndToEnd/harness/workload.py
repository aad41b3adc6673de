"""Load during faults, and the check of its history."""

import json
import threading

from harness import history
from harness.command_line import BENCH
from harness.timing import milliseconds, say, wait_for


class Bench(threading.Thread):
    """Runs `leasehold bench --log` repeatedly until it is stopped."""

    def __init__(self, line, workload, directory):
        super().__init__(daemon=True)
        self.line, self.workload, self.directory = line, workload, directory
        self.results, self.logs = [], []
        self.failure = None
        self._over = threading.Event()

    def run(self):
        try:
            while not self._over.is_set():
                log = f"{self.directory}/{self.workload}-{len(self.logs)}.log"
                self.logs.append(log)
                words = f"bench --workload {self.workload} --connections 2 --seconds 3 --ttl 1h".split()
                prefix = f"bench/{self.workload}/{len(self.logs)}/"
                self.results.append(self.line.value(BENCH, *words, "--prefix", prefix, "--log", log))
        except Exception as failure:  # Raised again by finish().
            self.failure = failure

    def finish(self):
        self._over.set()
        self.join(30)
        if self.failure:
            raise self.failure
        assert not self.is_alive(), f"bench --workload {self.workload} did not stop"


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


def report_benches(line, benches):
    """Checks the logs with `bench --verify`, which must also find a manipulated log."""
    text = []
    for bench in benches:
        for log, result in zip(bench.logs, bench.results):
            status, output, error = line.run("bench", "--verify", log, seconds=60)
            assert status == 0, f"exit status of bench --verify of {log} ({output} {error})"
            assert result["errors"] == 0, f"errors of bench --workload {bench.workload}"
        total = sum(result["ops"] for result in bench.results)
        unknown = sum(result["unknown"] for result in bench.results)
        gap = max(result["gap_ms_max"] for result in bench.results)
        text.append(f"{bench.workload} {total} operations, {unknown} unknown, longest gap {gap} ms")
    say("bench --log and --verify: " + "; ".join(text))
    check_manipulated(line, benches[0].logs[0])


def check_manipulated(line, log):
    """`bench --verify` must find an acquire with a wrong token."""
    with open(log, encoding="utf-8") as file:
        lines = file.read().splitlines()
    index = next(index for index, text in enumerate(lines) if '"acquire"' in text and '"token"' in text)
    entry = json.loads(lines[index])
    entry["token"] = str(int(entry["token"]) + 1)
    lines[index] = json.dumps(entry)
    with open(f"{log}.manipulated", "w", encoding="utf-8") as file:
        file.write("\n".join(lines) + "\n")
    status, output, error = line.run("bench", "--verify", f"{log}.manipulated", seconds=60)
    assert status == 1, f"exit status of bench --verify of a manipulated log ({output} {error})"
    said = (output + error).strip().splitlines()
    assert said, "bench --verify reports no violation"
    say(f"a manipulated log is found: {said[-1][:150]}")
