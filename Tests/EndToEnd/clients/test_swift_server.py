"""The Hummingbird server of the documentation, built with the real packages, under signals and failovers."""

import http.client
import itertools
import os
import signal
import threading
import time

import pytest

from harness import processes, swift_package
from harness.ports import free_base
from harness.timing import boot_time, say, wait_for

# The first test builds the server, which takes minutes.
pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(1500)]

TTL = 3.0


class Instance:
    """A running instance of a program, and its output."""

    def __init__(self, cluster, binary, *words, port=None):
        self.address = f"127.0.0.1:{port}"
        self.port = port
        self.log = f"{cluster.directory}/{binary.name}-{time.monotonic_ns()}.log"
        environment = dict(os.environ, LEASEHOLD_ENDPOINTS=cluster.endpoints, PORT=str(port))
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


class Shop:
    """Three instances of the complete example, by address."""

    def __init__(self, cluster, line, programs):
        self.cluster, self.line, self.programs = cluster, line, programs
        self.instances = {}
        self._ports = itertools.count(free_base() + 1)
        for _ in range(3):
            self.start()
        wait_for(lambda: self.members() == set(self.instances), 30, "three members")
        wait_for(self.leader, 30, "a leader")

    def start(self):
        instance = Instance(self.cluster, self.programs / "shop", port=next(self._ports))
        wait_for(lambda: instance.request("GET", "/"), 30, f"an answer of {instance.address}")
        self.instances[instance.address] = instance
        return instance

    def leader(self):
        holders = self.line.value(None, "get", "shop/billing")["holders"]
        return holders[0]["holder"] if holders else None

    def members(self):
        return {holder["holder"] for holder in self.line.value(None, "get", "shop/web")["holders"]}


@pytest.fixture(scope="module")
def programs(module_stage):
    return swift_package.build(module_stage.directory)


@pytest.fixture
def shop(stage, cluster, line, programs):
    """The instances that remain after the test must exit with 0 at SIGTERM."""
    shop = Shop(cluster, line, programs)
    yield shop
    if not stage.has_failed:
        for instance in shop.instances.values():
            instance.terminate()


@pytest.mark.parametrize("order", ["job-first", "job-last"])
def test_services_in_any_order_stop_within_a_second(cluster, programs, order):
    leader = Instance(cluster, programs / "shutdown", order)
    wait_for(lambda: leader.said("leads under"), 30, f"start of {order}")
    assert leader.said("with the logger shutdown"), "the task-local logger reaches the services"
    for waiting in ("standby-first", "standby-last"):
        instance = Instance(cluster, programs / "shutdown", waiting)
        wait_for(lambda: instance.said("leader: "), 30, f"start of {waiting}")
        took = instance.terminate()
        assert took < 1, f"{waiting} ends within a second, not after {took:.2f} s"
    took = leader.terminate()
    assert took < 1, f"{order} ends within a second, not after {took:.2f} s"
    say(f"{order}: SIGTERM took {took * 1000:.0f} ms, and as little for an instance that waited")


def test_leader_hands_over_at_sigterm_and_finishes_its_request(shop, line):
    first = shop.instances.pop(shop.leader())
    answers = []
    request = threading.Thread(target=lambda: answers.append(first.request("POST", "/import")))
    request.start()
    wait_for(lambda: line.value(None, "get", "shop/import")["holders"], 5, "an import in progress")
    began = boot_time()
    first.process.send_signal(signal.SIGTERM)
    wait_for(lambda: shop.leader() in shop.instances, 5, "the next leader", interval=0.005)
    took = boot_time() - began
    assert took < 0.2, f"the next leader starts within 0.2 s, not after {took:.2f} s"
    assert shop.members() == set(shop.instances), "members after SIGTERM"
    assert first.process.poll() is None, "the server finishes its request"
    request.join()
    assert answers[0][0] == 200, f"status of a request during the shutdown ({answers})"
    assert first.process.wait(timeout=10) == 0, "exit status after SIGTERM"
    processes.forget(first.process)
    say(f"SIGTERM to the leader: the next one after {took * 1000:.0f} ms, its request finished, exit status 0")


def test_killed_leader_is_replaced_after_the_ttl(shop):
    killed = shop.instances.pop(shop.leader())
    began = boot_time()
    killed.kill()
    wait_for(lambda: shop.leader() in shop.instances, TTL + 2, "the next leader after SIGKILL")
    say(f"SIGKILL to the leader: the next one after {boot_time() - began:.1f} s (TTL {TTL:g} s)")


def test_paused_leader_is_replaced_and_registers_again(shop):
    paused = shop.instances[shop.leader()]
    paused.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: shop.leader() not in (None, paused.address), TTL + 2, "the next leader after SIGSTOP")
    paused.process.send_signal(signal.SIGCONT)
    wait_for(lambda: paused.said("the process was paused for"), 30, "the paused instance knows why it lost its lease")
    wait_for(lambda: shop.members() == set(shop.instances), 30, "three members after the pause")


def test_failover_of_the_cluster_keeps_the_leading_instance(shop, cluster):
    before = shop.leader()
    cluster.leader().kill()
    time.sleep(TTL + 1)
    assert shop.leader() == before, "the leading instance after a failover of the cluster"


def test_instance_that_starts_during_an_outage_serves_and_registers_later(shop, cluster):
    for node in cluster.running:
        node.kill()
    late = shop.start()
    cluster.start()
    wait_for(lambda: late.address in shop.members(), 30, "a member that started during an outage")
