"""`leasehold watch`: events are complete, in order and without duplicates, for many watchers and during failovers."""

import json
import signal
import threading

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import BENCH, CommandLine
from harness.gateway import API, Caller
from harness.timing import boot_time, say, wait_for

WATCHERS = 1000
CHANGES = 1000
SECONDS = 8
#: More updates than nodes keep.
UPDATES = 4500
FILLING = b"." * 4080
EVENT = ["position", "event", "name", "claim", "token", "holder", "value", "by", "note", "successor", "succeeded", "time_ms"]


class Watch:
    """`leasehold watch` of one lease from a position, with its output in a file."""

    def __init__(self, cluster, name, position, number):
        self.path = f"{cluster.directory}/watch-{number}"
        # Each watcher starts at another node.
        addresses = cluster.addresses[number % 3 :] + cluster.addresses[: number % 3]
        words = f"watch {name} --exact --after {position} -o jsonl --endpoints {','.join(addresses)}".split()
        with open(self.path, "wb") as output, open(f"{self.path}.log", "wb") as log:
            self.process = processes.start([cluster.binary, *words], stdout=output, stderr=log)

    def events(self):
        """The events so far: position, event, and the number at the start of the value."""
        found = []
        with open(self.path, encoding="utf-8") as file:
            for line in file:
                if line.endswith("\n"):
                    event = json.loads(line)
                    assert list(event) == EVENT, "keys of an event"
                    place = tuple(int(part) for part in event["position"].split("."))
                    value = event["value"] and int(event["value"].split(".")[0])
                    found.append((place, event["event"], value))
        return found

    def has_heard(self, number):
        """Whether the last event has the value with this number."""
        with open(self.path, "rb") as file:
            file.seek(0, 2)
            file.seek(max(0, file.tell() - 2 * len(FILLING)))
            return b'"value": "%d.' % number in file.read()

    def stop(self):
        self.process.kill()
        self.process.wait()
        processes.forget(self.process)


class Renewals(threading.Thread):
    """Leases with a short TTL that are renewed after a third of it. None may be lost."""

    def __init__(self, cluster, ttl, count=50):
        super().__init__(daemon=True)
        self.ttl = ttl
        self.client = cluster.client(timeout=ttl, attempt=0.5)
        self.claims = [(self.client.acquire(f"renewed/{number}", ttl)[0], f"renewed/{number}") for number in range(count)]
        self.longest = 0.0
        self.failure = None
        self._over = threading.Event()

    def run(self):
        try:
            while not self._over.wait(self.ttl / 3):
                states = {status["state"] for status in self.client.renew(self.claims)}
                assert states == {"holding"}, "statuses of renewed leases"
                self.longest = max(self.longest, self.client.replied - self.client.first_sent)
        except BaseException as failure:  # Raised again by finish().
            self.failure = failure

    def finish(self):
        self._over.set()
        self.join(10)
        if self.failure:
            raise self.failure
        assert not self.is_alive(), "the renewals did not stop"
        states = {status["state"] for status in self.client.renew(self.claims)}
        assert states == {"holding"}, "statuses of renewed leases at the end"


@pytest.mark.alone
@pytest.mark.nightly
def test_many_watchers_get_each_event_once_and_do_not_delay_renewals(cluster, line):
    """1,000 watchers receive 1,000 events a second each. bench counts a lost, repeated or misplaced event as an error."""
    renewals = Renewals(cluster, ttl=2)
    renewals.start()
    words = f"bench watch many/ --connections {WATCHERS} --changes {CHANGES} --duration {SECONDS}s".split()
    found = line.value(BENCH, *words, seconds=50)
    renewals.finish()
    say(f"the slowest renewal took {renewals.longest * 1000:.0f} ms")
    assert (found["errors"], found["unknown"]) == (0, 0), "wrong events, and watchers that had to resynchronize"
    assert found["ops"] >= WATCHERS * CHANGES, f"only {found['ops']} events were received"
    assert found["ops"] % WATCHERS == 0, "events beyond the same number for each watcher"
    say(
        f"{WATCHERS} watchers received {found['ops'] // WATCHERS} events each in {found['seconds']:.0f} s, with a delay of "
        f"{found['p50_us'] / 1000:.0f} ms (median) and {found['p99_us'] / 1000:.0f} ms (p99)"
    )


@pytest.mark.nightly
def test_stopped_watcher_must_resynchronize_and_others_miss_nothing_in_a_failover(cluster):
    renewals = Renewals(cluster, ttl=5)
    renewals.start()
    client = cluster.client()
    claim, token, _ = client.acquire("counted", 600)
    watches = [Watch(cluster, "counted", token, number) for number in range(3)]
    client.update(claim, "counted", b"0.")
    wait_for(lambda: all(watch.has_heard(0) for watch in watches), 10, "the first event at all watchers")
    asleep = watches.pop()
    asleep.process.send_signal(signal.SIGSTOP)
    began = boot_time()
    for number in range(1, UPDATES + 1):
        client.update(claim, "counted", b"%d.%s" % (number, FILLING))
        if number == UPDATES // 2:
            victim = cluster.leader()
            victim.kill()
            victim.start()
    took = boot_time() - began
    wait_for(lambda: all(watch.has_heard(UPDATES) for watch in watches), 10, "the last event at all watchers")
    asleep.process.send_signal(signal.SIGCONT)
    wait_for(
        lambda: "resync_required" in {event for _, event, _ in asleep.events()}, 15, "resync_required at the resumed watcher"
    )
    client.update(claim, "counted", b"%d." % (UPDATES + 1))
    client.release(claim, "counted")
    everything = [(None, "updated", number) for number in range(UPDATES + 2)] + [(None, "released", None)]
    for watch in watches + [asleep]:
        wait_for(lambda: watch.events()[-1][1] == "released", 10, "the release at a watcher")
        watch.stop()
    first, second = (watch.events() for watch in watches)
    assert [(None, *event[1:]) for event in first] == everything, "events of the lease"
    assert first == second, "two watchers received different events"
    assert sorted({place for place, _, _ in first}) == [place for place, _, _ in first], "order of the positions"
    check_resumed_watcher(asleep.events(), first)
    renewals.finish()
    say(f"{UPDATES} updates of 4 KiB took {took:.1f} s with a failover")


def check_resumed_watcher(received, everything):
    """Expects the events before the stop, then resync_required, then all events after that position."""
    index = [event for _, event, _ in received].index("resync_required")
    resync_position = received[index][0]
    assert received[:index] == everything[:index], "the watcher received wrong events before it was stopped"
    rest = [event for event in everything if event[0] > resync_position + (1 << 32,) * (2 - len(resync_position))]
    assert received[index + 1 :] == rest, (
        f"wrong events after {resync_position}: {received[index + 1 :][:5]} …, expected {len(rest)}"
    )
    assert len(rest) < len(everything) - index, "no events were discarded, but resync_required was reported"


@pytest.mark.nightly
def test_watches_at_a_node_that_is_cut_off_end_or_move(stage, lan):
    cluster = Cluster(stage, "cut", lan=lan, http=True, insecure=True)
    cluster.start()
    line = CommandLine(cluster.binary, cluster.endpoints)
    node = cluster.leader()
    watches = [Watch(cluster, "cut", 1, number) for number in range(3)]
    line.value(None, "acquire", "cut", "--ttl", "1h", "--capacity", "2", "--value", "1.")
    wait_for(lambda: all(watch.has_heard(1) for watch in watches), 20, "the first event")
    version = Caller(node.http_address).get(f"{API}partitions/cut")["version"]
    # The status of each response, and a part of its last line.
    paths = {
        f"{API}watch?name=cut": (200, b"not_ready"),
        "/apis/coordination.k8s.io/v1/leases?watch=true": (200, b"ERROR"),
        f"{API}partitions/cut?version={version}&wait=60s": (503, b"no_quorum"),
        "/v1/kv/cut?index=1&wait=10m": (500, b"no majority"),
    }
    callers = {path: Caller(node.http_address) for path in paths}
    for path, caller in callers.items():
        caller.send("GET", path)
    streams = {path: callers[path].connection.getresponse() for path in paths if "watch" in path}
    lan.separate([node.machine], [other.machine for other in cluster.running])
    began = boot_time()
    line.value(None, "acquire", "cut", "--ttl", "1h", "--capacity", "2", "--value", "2.", "--timeout", "20s")
    wait_for(lambda: all(watch.has_heard(2) for watch in watches), 30, "an event of the other nodes")
    for path, (status, text) in paths.items():
        response = streams.get(path) or callers[path].connection.getresponse()
        assert response.status == status and text in response.read(), path
    assert boot_time() - began < 40, "a read has waited until its own end"
