"""Disk syncs under load, observed with strace."""

import os
import re
import struct
import subprocess

import pytest

from harness import load, processes, system_calls, wire
from harness.cluster import Cluster
from harness.system_calls import is_traced, need_strace
from harness.timing import say, wait_for

CONNECTIONS = 64
SECONDS = 2.0
COUNTED_SECONDS = 2.0
GOAL = 2.5


@pytest.mark.timeout(90)
@pytest.mark.disk
def test_syncs(stage):
    """A sync covers many log entries, and nothing is acknowledged before it is synced."""
    need_strace()
    # Tracing slows nodes down, so the leader may be replaced. The trace then shows two leaders and is useless.
    for attempt in range(1, 4):
        if traced(stage, attempt):
            break
        say("the leader was replaced during the trace; retrying")
    else:
        assert False, "the leader was replaced in all three attempts"
    counted(stage)


def traced(stage, attempt):
    """Traces all nodes under load and checks the traces. Returns false if the leader was replaced."""
    cluster = Cluster(stage, f"syncs-{attempt}")
    traces = {node.id: f"{cluster.directory}/{node.id}.strace" for node in cluster.nodes.values()}
    for node in cluster.nodes.values():
        node.start(before=system_calls.strace(traces[node.id]))
    leader = cluster.ready()
    first, term = leader.status()["last"], leader.status()["term"]
    answers, took = load.run(leader.client_address, CONNECTIONS, SECONDS)
    last = leader.status()["last"]
    cluster.ready()
    cluster.agree()
    is_same = leader.status()["term"] == term
    for node in cluster.nodes.values():
        stop_traced(node)
    if not is_same:
        return False
    say(f"traced {answers} requests on {CONNECTIONS} connections in {took:.1f} s, log entries {first + 1} to {last}")
    examined = {number: Examination(path) for number, path in traces.items()}
    for number, examination in examined.items():
        examination.check_votes()
        examination.check_acknowledgements()
        count = examination.syncs_between(first, last)
        assert 0 < count < last - first, f"node {number} synced {count} times for {last - first} entries"
    replies = examined[leader.id].check_replies([examined[number].journal.history for number in examined if number != leader.id])
    assert replies >= answers * 0.9, f"only {replies} of {answers} replies are in the trace"
    say(
        f"{last - first} entries in "
        + ", ".join(f"{examined[number].syncs_between(first, last)} syncs of node {number}" for number in examined)
        + f" ({(last - first) / examined[leader.id].syncs_between(first, last):.1f} entries per sync on the leader)"
    )
    say(
        f"{replies} replies, {sum(e.acknowledgements for e in examined.values())} acknowledgements and "
        f"{sum(e.votes for e in examined.values())} votes, all sent after the sync that they depend on"
    )
    return True


def stop_traced(node):
    """Sends SIGTERM to the traced node. strace exits with its status."""
    children = processes.children_of(node.pid)
    assert len(children) == 1, f"strace of node {node.id} has {len(children)} children"
    os.kill(children[0], 15)
    status = node.exit_within(10)
    assert status == 0, f"node {node.id} exited with {status} under strace"


class Examination:
    """Checks the trace of one node."""

    def __init__(self, path):
        self.journal = system_calls.Journal()
        self.acknowledgements = self.votes = 0
        #: What the node has sent and what was synced at that time: for replies (time, index, synced index), for acknowledgements
        #: (index, synced index), and for votes (term, synced term).
        self.replied, self.acknowledged, self.voted = [], [], []
        marks = []
        for call in system_calls.calls(path):
            if call.name in ("pwrite64", "pwritev", "write") and call.result > 0:
                marks.append((call.ended, 0, call))
            elif call.name in ("fdatasync", "fsync") and call.result == 0:
                marks.append((call.ended, 1, call))
            elif call.name in ("sendto", "sendmsg", "writev") and call.result > 0:
                # The data may be on its way as soon as the call starts.
                marks.append((call.began, 2, call))
        marks.sort(key=lambda mark: mark[0])
        for _, kind, call in marks:
            if kind == 0:
                self.journal.wrote(call)
            elif kind == 1:
                self.journal.synced(call)
            else:
                self.sent(call)
        assert self.journal.batches >= 10, f"{path} contains only {self.journal.batches} batches"

    def sent(self, call):
        """Records replies, acknowledgements and votes with what was synced when they were sent."""
        for kind, body in system_calls.frames(call.data):
            if kind == wire.ANSWER and body[20:21] == bytes([wire.OUTCOME]):
                if body[21] == 1:
                    # The claim ID of an acquire is the index of its log entry. A release has no index.
                    index = struct.unpack_from("<Q", body, 22)[0]
                    self.replied.append((call.began_at, index, self.journal.synced_index))
                else:
                    self.replied.append((call.began_at, 0, self.journal.synced_index))
            elif kind == wire.RAFT and body[40] == 6:
                self.acknowledged.append((struct.unpack_from("<Q", body, 41)[0], self.journal.synced_index))
            elif kind == wire.RAFT and body[40] == 4 and body[41] == 1:
                self.voted.append((struct.unpack_from("<Q", body, 32)[0], self.journal.synced_term))

    def check_acknowledgements(self):
        """A follower acknowledges only entries that are on its own disk."""
        for match, synced in self.acknowledged:
            assert match <= synced, f"entries up to {match} were acknowledged when {synced} was synced"
        self.acknowledgements = len(self.acknowledged)

    def check_votes(self):
        """A vote is on disk before it is sent."""
        for term, synced in self.voted:
            assert term <= synced, f"a vote in term {term} was sent when term {synced} was synced"
        self.votes = len(self.voted)

    def check_replies(self, others):
        """An acquire is answered only when its entry is on two of three disks. Returns the number of replies.

        All nodes share one clock. The time of a reply is the start of the call that sent it.
        """
        for began_at, index, synced in self.replied:
            if index == 0:
                continue
            durable = sum(1 for history in others if durable_at(history, began_at) >= index)
            durable += 1 if synced >= index else 0
            assert durable >= 2, f"the acquire at index {index} was answered when it was on {durable} of three disks"
        return len(self.replied)

    def syncs_between(self, first, last):
        """How often the journal was synced while these entries were written."""
        return sum(1 for _, index in self.journal.history if first < index <= last)


def durable_at(history, time):
    """The last index that was synced at a time. Uses a binary search."""
    low, high = 0, len(history)
    while low < high:
        middle = (low + high) // 2
        if history[middle][0] <= time:
            low = middle + 1
        else:
            high = middle
    return history[low - 1][1] if low else 0


def counted(stage):
    """Counts the leader's system calls per request. The result is printed, not checked.

    Counting slows the node down, so each turn handles more requests. The real number is higher.
    """
    cluster = Cluster(stage, "syncs-counted")
    leader = cluster.start()
    counter = Counter(leader.pid, cluster.directory)
    answers, took = load.run(leader.client_address, CONNECTIONS, COUNTED_SECONDS)
    count, names = counter.finish()
    say(
        f"{count / answers:.2f} system calls per request on {CONNECTIONS} connections (goal {GOAL}; {counter.how}, "
        f"{answers / took:.0f} requests/s): {names}"
    )


class Counter:
    """`strace -c`, attached to a running process."""

    how = "strace -c"

    def __init__(self, pid, directory):
        self.path = f"{directory}/counts"
        self.process = processes.start(
            ["strace", "-f", "-c", "-p", str(pid), "-o", self.path], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        )
        wait_for(lambda: is_traced(pid), 5, "strace to attach")

    def finish(self):
        """Returns the number of calls, and the names of the most frequent ones."""
        self.process.send_signal(2)
        self.process.wait(timeout=10)
        processes.forget(self.process)
        counts = {}
        with open(self.path, encoding="ascii", errors="replace") as file:
            for line in file:
                found = re.match(r"^ *[\d.]+ +[\d.]+ +\d+ +(\d+) +(?:\d+ +)?(\w+)$", line)
                if found and found[2] != "total":
                    counts[found[2]] = int(found[1])
        most = sorted(counts, key=counts.get, reverse=True)[:5]
        return sum(counts.values()), ", ".join(f"{counts[name]} {name}" for name in most)
