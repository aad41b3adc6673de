"""The only endpoint is a TCP balancer, and one node fails. Nodes and clients have their default settings.

The balancer has led all holders to the node that fails. In production, that happens to a third of them.
"""

import concurrent.futures
import contextlib
import pathlib
import shutil
import socket
import time

import pytest

from harness import outages, processes
from harness.access import new_credential
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.default_clients import (
    DEFAULT_TTL,
    KINDS,
    LIBRARIES,
    LONGEST_WAIT,
    DefaultClients,
    ask_for_free_lease,
    check_first_grants,
    longest_waits,
)
from harness.examples import example
from harness.packages import system_program
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.tls import add, create

pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(300)]

#: The seconds within which a balancer must stop offering a failed node.
LONGEST_REACTION = 2
#: For so many seconds, a node that is cut off from the others can still pass its checks.
READINESS_DELAY = 2


class Scene:
    """Three nodes at the addresses of the manual. The balancer and the clients "inside" are on the machine of the test.

    The clients "outside" have another machine, which reaches only the balancer.
    """

    def __init__(self, stage, lan, has_tls):
        self.stage, self.lan, self.endpoint = stage, lan, lan.local.address
        self.certs = f"{stage.directory}/certs" if has_tls else None
        security = {"identity": f"{self.certs}/admin-ana", "tls": f"{self.certs}/node-any"} if has_tls else {"insecure": True}
        self.cluster = Cluster(stage, "lan", http=True, lan=lan, base=7400, same_ports=True, **security)
        self.machines = {number: node.machine for number, node in self.cluster.nodes.items()}
        if has_tls:
            create(stage, "certs", "--nodes", "any", "--host", ",".join(machine.address for machine in lan.machines))
        leader = self.cluster.start()
        self.nodes = dict(zip("LFG", [leader, *(node for node in self.cluster.running if node is not leader)], strict=True))
        outside = lan.add()
        lan.separate([outside], self.machines.values())
        self.prefixes = {"inside": [], "outside": outside.prefix}
        self.variables = self._create_client_files() if has_tls else {}
        gateway_tls = add(stage, self.certs, "client", "gateway", "--host", "127.0.0.1") if has_tls else None
        self.clients = DefaultClients(stage, self.variables, gateway_tls)

    def _create_client_files(self):
        folder = pathlib.Path(self.stage.directory, "client")
        folder.mkdir()
        shutil.copy(f"{self.certs}/ca.crt", folder)
        admin = CommandLine(self.stage.binary, self.cluster.endpoints, LEASEHOLD_TLS=self.cluster.identity)
        (folder / "credential").write_text(new_credential(admin)[1])
        return {"LEASEHOLD_TLS": str(folder), "LEASEHOLD_CREDENTIAL_FILE": str(folder / "credential")}

    @property
    def processes(self):
        return {node.id: node.process for node in self.cluster.running}

    def kill(self, number):
        self.cluster.nodes[number].kill()

    def victim(self, fault):
        return self.nodes[fault.split(":")[1]]

    def start_holders(self, count):
        """Returns the tenures of so many holders of each kind in each place. Their renewals spread over a whole period."""
        calls = {(kind, place): [] for kind in KINDS for place in self.prefixes}
        for _ in range(count):
            next_round = boot_time() + DEFAULT_TTL / 3 / count
            for kind, place in calls:
                calls[kind, place].append(self.clients.hold(kind, self.endpoint, self.prefixes[place]))
            time.sleep(max(0, next_round - boot_time()))
        return {key: [call.started() for call in group] for key, group in calls.items()}

    def begin(self, fault):
        assert self.cluster.leader() is self.nodes["L"], "the leader has changed before the fault"
        outages.inject(fault, self, self.lan, [node.id for node in self.nodes.values()])

    def close(self):
        self.clients.close()
        for node in self.cluster.running:
            node.kill()


class HAProxy:
    """HAProxy with the configuration of the manual."""

    def __init__(self, scene):
        self._nodes, directory = scene.cluster.nodes.values(), scene.stage.directory
        self._socket, text = f"{directory}/haproxy.socket", example("tcp-balancer")
        if scene.certs:
            text = text.replace("/etc/leasehold", scene.certs)
        else:
            text = "".join(line for line in text.splitlines(keepends=True) if "check-ssl" not in line)
        pathlib.Path(directory, "haproxy.cfg").write_text(f"global\n    stats socket {self._socket} level admin\n{text}")
        with open(f"{directory}/haproxy.log", "wb") as log:
            processes.start([system_program("haproxy", "haproxy"), "-db", "-f", f"{directory}/haproxy.cfg"], stderr=log)
        wait_for(pathlib.Path(self._socket).exists, 10, "the start of HAProxy")

    def _ask(self, command):
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(self._socket)
            connection.sendall(f"{command}\n".encode())
            return connection.makefile().read()

    def offer(self, nodes):
        """Sends new connections only to these nodes, if they pass their checks."""
        for node in self._nodes:
            for listener in ("clients", "http"):
                answer = self._ask(f"set weight {listener}/node{node.id} {int(node in nodes)}")
                assert not answer.strip(), answer

    def seconds_until_down(self, node):
        began, row = boot_time(), f"clients,node{node.id},"
        wait_for(
            lambda: any(line.startswith(row) and ",DOWN" in line for line in self._ask("show stat").splitlines()),
            15,
            "DOWN",
            0.05,
        )
        return boot_time() - began


class Service:
    """Sends each new connection to a random node, as a Kubernetes Service does. It checks no node."""

    def __init__(self, scene):
        self._machine = scene.lan.local
        self._machine.configure("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")

    def offer(self, nodes):
        targets = ", ".join(f"{slot} : {node.host}" for slot, node in enumerate(nodes))
        packets = f"ip daddr {self._machine.address} tcp dport {{ 7401, 7601 }}"
        choice = f"{packets} dnat to numgen random mod {len(nodes)} map {{ {targets} }}"
        rules = {"prerouting": choice, "output": choice, "postrouting": "ct status dnat masquerade"}
        chains = " ".join(f"chain {hook} {{ type nat hook {hook} priority 0; {rule}; }};" for hook, rule in rules.items())
        self._machine.configure("nft", f"add table ip service; flush table ip service; table ip service {{ {chains} }}")


@pytest.fixture
def scene(stage, lan, security):
    with contextlib.closing(Scene(stage, lan, has_tls=security == "tls")) as scene:
        yield scene


def count_losses(tenures):
    return {key: sum(not tenure.is_working for tenure in group) for key, group in tenures.items()}


@pytest.mark.parametrize(
    ("outage", "security"),
    [
        ("Leader killed", "tls"),
        ("Leader frozen", "plain"),
        ("Leader unplugged", "tls"),
        ("Leader cut from the nodes", "plain"),
        ("Follower frozen", "tls"),
        ("Follower unplugged", "plain"),
        ("Follower cut from the nodes", "tls"),
    ],
)
def test_no_lease_is_lost_behind_the_haproxy_of_the_manual(stage, scene, outage):
    fault, balancer = outages.OUTAGES[outage], HAProxy(scene)
    balancer.offer([scene.victim(fault)])
    tenures = scene.start_holders(4)
    balancer.offer(scene.cluster.running)
    newcomers = {
        f"{kind} {place}": scene.clients.start(kind, scene.endpoint, prefix)
        for kind in LIBRARIES
        for place, prefix in scene.prefixes.items()
    }
    lines = [CommandLine(stage.binary, scene.endpoint, prefix, **scene.variables) for prefix in scene.prefixes.values()]

    scene.begin(fault)
    first_calls = {newcomer: ask_for_free_lease(driver) for newcomer, driver in newcomers.items()}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        reaction = pool.submit(balancer.seconds_until_down, scene.victim(fault))
        longest = max(longest_waits(lines, DEFAULT_TTL + 5))
    say(f"HAProxy dropped the node after {milliseconds(reaction.result())}, and the longest wait was {milliseconds(longest)}")
    losses = {key: count for key, count in count_losses(tenures).items() if count}
    assert not losses, f"leases were lost: {losses}"
    assert longest <= LONGEST_WAIT
    check_first_grants(first_calls)
    assert reaction.result() <= LONGEST_REACTION + (READINESS_DELAY if "cut from the nodes" in outage else 0)


@pytest.mark.parametrize("security", ["plain", "tls"])
def test_losses_behind_a_balancer_that_goes_on_offering_an_unplugged_leader(scene):
    """A measurement. Each new connection reaches the failed node with a probability of a third, so chance decides."""
    count, balancer = 12, Service(scene)
    balancer.offer([scene.nodes["L"]])
    tenures = scene.start_holders(count)
    balancer.offer(scene.cluster.running)
    controls = [scene.clients.hold(kind, scene.cluster.endpoints).started() for kind in KINDS]
    assert not any(count_losses(tenures).values()), "no verdict: leases were lost before the fault"

    scene.begin(outages.OUTAGES["Leader unplugged"])
    time.sleep(2 * DEFAULT_TTL)
    losses = count_losses(tenures)
    for kind in KINDS:
        say(f"{kind}: lost {losses[kind, 'inside']} of {count} inside, and {losses[kind, 'outside']} of {count} outside")
    assert all(tenure.is_working for tenure in controls), "no verdict: holders with a list have lost leases too"
    # A client that never opens another connection loses every lease. One further connection saves two thirds.
    for (kind, place), lost in losses.items():
        assert lost < count, f"{kind} {place} has lost all its leases"
