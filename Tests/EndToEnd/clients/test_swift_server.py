"""The server of the documentation, built with the real packages. It takes minutes, so `Tools/nightly` runs it."""

import http.client
import os
import signal
import threading
import time

import pytest

from harness import processes, swift_package
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, say, wait_for

TTL = 3.0


class Instance:
    """A running instance of a program, and its output."""

    def __init__(self, cluster, binary, *words, port=None):
        self.address = f"127.0.0.1:{port}"
        self.port = port
        self.log = f"{cluster.directory}/{binary.name}-{time.monotonic_ns()}.log"
        environment = dict(os.environ, LEASE_ENDPOINTS=cluster.endpoints, PORT=str(port))
        with open(self.log, "wb") as log:
            self.process = processes.start([binary, *words], stdout=log, stderr=log, env=environment)

    def said(self, words):
        """Whether the output contains these words."""
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return words in log.read()

    def request(self, method, path, timeout=30):
        """The status and the text of an answer; None if the server does not accept connections."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout)
        try:
            connection.request(method, path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except ConnectionError:
            return None
        finally:
            connection.close()

    def terminate(self, seconds=15):
        """Sends SIGTERM. Returns the time until the process has ended, which it must do with status 0."""
        began = boot_time()
        self.process.send_signal(signal.SIGTERM)
        status = self.process.wait(timeout=seconds)
        took = boot_time() - began
        processes.forget(self.process)
        assert status == 0, f"exit status after SIGTERM ({self.log})"
        return took

    def kill(self):
        """Sends SIGKILL and waits for the end."""
        self.process.kill()
        self.process.wait()
        processes.forget(self.process)


@pytest.mark.timeout(1500)
@pytest.mark.nightly
def test_swift_server(stage):
    """A Hummingbird server with ServiceLifecycle, as three instances, under SIGTERM, SIGKILL, SIGSTOP and failovers."""
    programs = swift_package.build(stage.directory)
    cluster = Cluster(stage, "server")
    cluster.start()
    line = CommandLine(cluster.binary, cluster.endpoints)
    orders(cluster, programs)
    server(cluster, programs, line)


def orders(cluster, programs):
    """Services in any order end with status 0 after SIGTERM, whether they hold a lease or wait for one."""
    for order in ("job-first", "job-last"):
        leader = Instance(cluster, programs / "shutdown", order)
        wait_for(lambda: leader.said("leads under"), 10, f"start of {order}")
        for waiting in ("standby-first", "standby-last"):
            instance = Instance(cluster, programs / "shutdown", waiting)
            wait_for(lambda: instance.said("leader: "), 10, f"start of {waiting}")
            took = instance.terminate()
            assert took < 1, f"{waiting} ends within a second, not after {took:.2f} s"
        took = leader.terminate()
        assert took < 1, f"{order} ends within a second, not after {took:.2f} s"
        say(f"{order}: SIGTERM took {took * 1000:.0f} ms, and as little for an instance that waited")


def server(cluster, programs, line):
    """The complete example."""

    def leader():
        holders = line.value(None, "get", "shop/billing")["holders"]
        return holders[0]["holder"] if holders else None

    def members():
        return {holder["holder"] for holder in line.value(None, "get", "shop/web")["holders"]}

    def start(port):
        instance = Instance(cluster, programs / "shop", port=port)
        wait_for(lambda: instance.request("GET", "/"), 10, f"an answer of {instance.address}")
        instances[instance.address] = instance
        return instance

    instances = {}
    ports = iter(range(cluster.base + 300, cluster.base + 400))
    for _ in range(3):
        start(next(ports))
    wait_for(lambda: members() == set(instances), 10, "three members")
    wait_for(leader, 10, "a leader")

    # SIGTERM while a request is in progress: the address disappears first, and the request succeeds.
    first = instances.pop(leader())
    answers = []
    request = threading.Thread(target=lambda: answers.append(first.request("POST", "/import")))
    request.start()
    wait_for(lambda: line.value(None, "get", "shop/import")["holders"], 5, "an import in progress")
    began = boot_time()
    first.process.send_signal(signal.SIGTERM)
    wait_for(lambda: leader() in instances, 5, "the next leader", interval=0.005)
    took = boot_time() - began
    assert took < 0.2, f"the next leader starts within 0.2 s, not after {took:.2f} s"
    assert members() == set(instances), "members after SIGTERM"
    assert first.process.poll() is None, "the server finishes its request"
    request.join()
    assert answers[0][0] == 200, f"status of a request during the shutdown ({answers})"
    assert first.process.wait(timeout=10) == 0, "exit status after SIGTERM"
    processes.forget(first.process)
    say(f"SIGTERM to the leader: the next one after {took * 1000:.0f} ms, its request finished, exit status 0")

    # A killed leader: the next one after the TTL.
    start(next(ports))
    killed = instances.pop(leader())
    began = boot_time()
    killed.kill()
    wait_for(lambda: leader() in instances, TTL + 2, "the next leader after SIGKILL")
    say(f"SIGKILL to the leader: the next one after {boot_time() - began:.1f} s (TTL {TTL:g} s)")

    # A paused leader: another one takes over, and the first one becomes a candidate again.
    start(next(ports))
    paused = instances[leader()]
    paused.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: leader() not in (None, paused.address), TTL + 2, "the next leader after SIGSTOP")
    paused.process.send_signal(signal.SIGCONT)
    wait_for(lambda: paused.said("the process was paused for"), 5, "the paused instance knows why it lost its lease")
    wait_for(lambda: members() == set(instances), 10, "three members after the pause")

    # The cluster's leader fails: no lease is lost.
    before = leader()
    cluster.leader().kill()
    time.sleep(TTL + 1)
    assert leader() == before, "the leading instance after a failover of the cluster"
    say("a paused instance returned, and a failover of the cluster changed nothing")

    # The cluster is down: a new instance serves requests, and registers later.
    for node in cluster.nodes.values():
        if node.is_running:
            node.kill()
    late = start(next(ports))
    for node in cluster.nodes.values():
        node.start()
    cluster.ready()
    wait_for(lambda: late.address in members(), 20, "a member that started during an outage")
    took = max(instance.terminate() for instance in instances.values())
    say(f"an instance started during an outage; the last SIGTERM took {took * 1000:.0f} ms")
