"""Disk syncs under load, observed with strace."""

import os
import re
import struct
import subprocess
import types

import pytest

from harness import load, processes, system_calls, wire
from harness.cluster import Cluster
from harness.packages import system_program
from harness.system_calls import is_traced
from harness.timing import say, wait_for

CONNECTIONS = 64
SECONDS = 2.0
COUNTED_SECONDS = 2.0
GOAL = 2.5


pytestmark = pytest.mark.disk


@pytest.fixture(scope="module")
def traces(module_stage):
    """The traces of three nodes under load."""
    system_program("strace", "strace")
    # The load needs one leader. Tracing and a shared disk delay the nodes, and half of this timeout is the limit for a sync.
    cluster = Cluster(module_stage, "traced", election_timeout="4s")
    paths = {node.id: f"{cluster.directory}/{node.id}.strace" for node in cluster.nodes.values()}
    for node in cluster.nodes.values():
        node.start(before=system_calls.strace(paths[node.id]))
    cluster.init()
    leader = cluster.ready(40)
    before = leader.status(10)
    answers, took = load.run(leader.client_address, CONNECTIONS, SECONDS, at_least=30 * CONNECTIONS)
    after = leader.status(10)
    assert after["term"] == before["term"], "term after the load"
    cluster.agree()
    for node in cluster.nodes.values():
        stop_traced(node)
    say(f"traced {answers} requests on {CONNECTIONS} connections in {took:.1f} s")
    nodes = {number: Examination(path) for number, path in paths.items()}
    return types.SimpleNamespace(nodes=nodes, leader=leader.id, answers=answers, first=before["last"], last=after["last"])


def test_vote_is_on_disk_before_it_is_sent(traces):
    votes = [vote for node in traces.nodes.values() for vote in node.voted]
    assert votes, "the traces contain no vote"
    for term, synced in votes:
        assert term <= synced, f"a vote in term {term} was sent when term {synced} was synced"


def test_follower_acknowledges_only_entries_that_are_on_its_disk(traces):
    acknowledgements = [acknowledgement for node in traces.nodes.values() for acknowledgement in node.acknowledged]
    assert acknowledgements, "the traces contain no acknowledgement"
    for match, synced in acknowledgements:
        assert match <= synced, f"entries up to {match} were acknowledged when {synced} was synced"


def test_acquire_is_answered_only_when_it_is_on_two_of_three_disks(traces):
    """All nodes share one clock. The time of a reply is the start of the call that sent it."""
    replied = traces.nodes[traces.leader].replied
    others = [node.journal.history for number, node in traces.nodes.items() if number != traces.leader]
    assert len(replied) >= traces.answers * 0.9, f"only {len(replied)} of {traces.answers} replies are in the trace"
    for began_at, index, synced in replied:
        durable = sum(1 for history in others if durable_at(history, began_at) >= index)
        durable += 1 if synced >= index else 0
        assert durable >= 2, f"the acquire at index {index} was answered when it was on {durable} of three disks"


def test_one_sync_covers_many_entries(traces):
    entries = traces.last - traces.first
    for number, node in traces.nodes.items():
        count = sum(1 for _, index in node.journal.history if index > traces.first)
        assert 0 < count < entries, f"node {number} synced {count} times for {entries} entries"
        say(f"node {number} synced {entries / count:.1f} entries at a time")


def stop_traced(node):
    """Sends SIGTERM to the traced node. strace exits with its status."""
    children = processes.children_of(node.pid)
    assert len(children) == 1, f"strace of node {node.id} has {len(children)} children"
    os.kill(children[0], 15)
    status = node.exit_within(20)
    assert status == 0, f"node {node.id} exited with {status} under strace"


class Examination:
    """What the trace of one node shows."""

    def __init__(self, path):
        self.journal = system_calls.Journal()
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
            if kind == wire.ANSWER and body[16:17] == bytes([wire.OUTCOME]):
                if body[19] == 1:
                    # The claim ID of an acquire is the index of its log entry. A release has no index.
                    index = struct.unpack_from("<Q", body, 20)[0]
                    self.replied.append((call.began_at, index, self.journal.synced_index))
                else:
                    self.replied.append((call.began_at, 0, self.journal.synced_index))
            elif kind == wire.RAFT and body[64] == 6:
                self.acknowledged.append((struct.unpack_from("<Q", body, 65)[0], self.journal.synced_index))
            elif kind == wire.RAFT and body[64] == 4 and body[65] == 1:
                self.voted.append((struct.unpack_from("<Q", body, 56)[0], self.journal.synced_term))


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


@pytest.mark.nightly
def test_system_calls_per_request_are_reported(stage):
    """Counts the leader's system calls per request. The result is printed, not checked.

    Counting slows the node down, so each turn handles more requests. The real number is higher.
    """
    system_program("strace", "strace")
    cluster = Cluster(stage, "counted", election_timeout="2s")
    leader = cluster.start()
    counter = Counter(leader.pid, cluster.directory)
    answers, took = load.run(leader.client_address, CONNECTIONS, COUNTED_SECONDS)
    count, names = counter.finish()
    assert count > 0, "strace has counted no call"
    say(
        f"{count / answers:.2f} system calls per request on {CONNECTIONS} connections (goal {GOAL}; "
        f"{answers / took:.0f} requests/s): {names}"
    )


class Counter:
    """`strace -c`, attached to a running process."""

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
