"""Measures the gap of connected clients after a node's machine has died without closing its connections."""

import argparse
import contextlib
import pathlib
import subprocess
import time
from collections.abc import Iterator

from clusters import Cluster, Leasehold, ZooKeeper
from harness import network, processes
from harness.timing import boot_time
from outages import LOAD, warm_up
from scenario_report import MAX_GAP
from scenarios import TTL, Client, Lab, in_parallel, start_load

ROLES = ("leader", "follower")
#: ZooKeeper needs 10 s or more in each round, and its times vary little.
ZOOKEEPER_ROUNDS = 3


def start_command(cluster: Leasehold, number: int) -> Client:
    """Returns a `leasehold run` that holds a lease until it gets a line of input."""
    *command, separator = cluster.lock_command(f"run/{number}", TTL)
    tls = ["--tls", cluster.identity] if cluster.identity else []
    holder = Client([*command, *tls, separator, "sh", "-c", "echo true; read -r _"], stderr=subprocess.DEVNULL)
    holder.expect(True)
    return holder


def time_clients(_: Cluster, client: Client, kind: str) -> dict[str, float]:
    if kind != "run":
        return {kind: client.report()["gap"]}
    began = boot_time()
    client.process.communicate("\n", MAX_GAP)
    assert client.process.returncode == 0, f"a command has failed: {client.process.args}"
    return {kind: boot_time() - began}


def trial(lab: Lab, name: str, role: str, folder: pathlib.Path, has_tls: bool) -> dict[str, float]:
    """Returns the worst gap of each kind of client. The cluster is new, because its first failure is the slowest."""
    with network.isolated(), contextlib.ExitStack() as cleanup:
        cleanup.callback(processes.end_all)
        lan = network.LAN()
        cluster = lab.start(name, folder, lan=lan, has_tls=has_tls, mostly_waits=True)
        cluster.roles()
        libraries = {"go": "leasehold", "swift": "swift"} if isinstance(cluster, Leasehold) else {"go": cluster.library}
        clients = [(cleanup.enter_context(start_load(cluster, library=each, **LOAD)), kind) for kind, each in libraries.items()]
        for probe, _ in clients:
            warm_up(probe)
        if isinstance(cluster, Leasehold):
            clients += [(cleanup.enter_context(start_command(cluster, number)), "run") for number in range(LOAD["count"])]
        time.sleep(0.5)
        lan.unplug(cluster.machines[cluster.roles()[ROLES.index(role)]])
        gaps: dict[str, float] = {}
        for _, figures in in_parallel(time_clients, [(cluster, *client) for client in clients]):
            gaps |= {kind: max(gap, gaps.get(kind, 0)) for kind, gap in figures.items()}
        return gaps


def unplugged(lab: Lab, options: argparse.Namespace) -> Iterator[tuple[str, dict[str, float]]]:
    assert network.LAN.is_available(), "this part needs root, and the packages iproute2 and nftables"
    # The last round has TLS.
    for number in range(options.failovers + 1):
        has_tls = number == options.failovers
        names = [name for name in lab.names if name != ZooKeeper.name or (number < ZOOKEEPER_ROUNDS and not has_tls)]
        for role in ROLES:
            for name in names:
                (folder := lab.folder / f"{role}-{number}").mkdir(exist_ok=True)
                gaps = trial(lab, name, role, folder, has_tls)
                yield name, {f"unplugged_{role}_{kind}{'_tls' if has_tls else ''}": gap for kind, gap in gaps.items()}
