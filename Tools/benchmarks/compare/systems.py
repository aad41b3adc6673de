"""Installs and starts the lock services. The manual's page has their settings and guarantees."""

import dataclasses
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable

import clusters
from clusters import HOST, NODES, START_SECONDS, ZOOKEEPER, start_server, version_of
from harness import packages, processes
from harness.paths import BUILD
from harness.ports import free_base
from harness.postgres import AS_NOBODY
from harness.timing import wait_for
from report import BEFORE, LEASEHOLD, REPLICATED, SINGLE

CONDA_PACKAGES = ["consul=1.7.3", "postgresql=18.6", "redis-server=8.8.0"]
PROGRAMS = BUILD / "lock-services/bin"
OTHERS = ("etcd", "consul", "zookeeper", "postgresql", "redis")
#: Longer than the defaults, because an election on the shared processors would end the comparison.
ELECTION_TIMEOUT_MS = 3000


@dataclasses.dataclass(frozen=True)
class System:
    """Running servers, and one way to use them."""

    name: str
    kind: str
    version: str
    #: The client in the load generator.
    protocol: str
    pids: list
    find_leader: Callable[[], str]
    #: The certificate folder of the clients, if they use TLS.
    identity: str = ""
    #: The duration of the warm-up, in measurements.
    warm_up: float = 0.5


def install(others):
    if not shutil.which("micromamba"):
        sys.exit("micromamba is missing, which installs Go, Consul, PostgreSQL and Redis from conda-forge")
    if "zookeeper" in others and not (ZOOKEEPER.exists() and shutil.which("java")):
        command = "apt-get install -y -qq --no-install-recommends libzookeeper-java default-jre-headless"
        if os.geteuid() != 0:
            sys.exit(f"ZooKeeper is missing; run: sudo {command}")
        subprocess.run(f"apt-get update -qq && {command}", shell=True, stdout=sys.stderr, check=True)
    packages.install_programs("languages", packages.LANGUAGES, "Go and TypeScript")
    if others & {"consul", "postgresql", "redis"}:
        packages.install_programs(PROGRAMS.parent.name, CONDA_PACKAGES, "Consul, PostgreSQL and Redis")
    subprocess.run([pathlib.Path(__file__).with_name("install-etcd"), clusters.DEBIAN], stdout=sys.stderr, check=True)


def start_all(data, leasehold, before, others, cleanup):
    """Returns the systems. The first is the reference for all ratios."""
    running = start_leasehold(data / "leasehold", leasehold, "Leasehold", LEASEHOLD)
    if before:
        running += start_leasehold(data / "before", before, "Before", BEFORE)
    starters = start_etcd, start_consul, start_zookeeper, lambda data: start_postgresql(data, cleanup), start_redis
    return running + [system for name, start in zip(OTHERS, starters) if name in others for system in start(data)]


def finder(name, ports, question, answer):
    """Returns a function that waits for the address at which the reply to `question` matches `answer`."""

    def is_leader(port):
        return re.search(answer, clusters.ask(f"{HOST}:{port}", question))

    return lambda: f"{HOST}:{wait_for(lambda: next(filter(is_leader, ports), None), START_SECONDS, name, interval=0.5)}"


def start_leasehold(data, program, name, kind):
    data.mkdir()

    def start(native, http, **options):
        cluster = clusters.Leasehold(data / http.lower(), name, program, election_timeout=f"{ELECTION_TIMEOUT_MS}ms", **options)

        def system(label, protocol, endpoints):
            return System(
                label, kind, cluster.version, protocol, cluster.pids, lambda: endpoints(cluster.roles()[:1]), cluster.identity
            )

        return [system(native, "native", cluster.native_endpoints), system(f"{name} ({http})", "http", cluster.endpoints)]

    return start(name, "HTTP") + start(f"{name} (TLS)", "HTTPS", certificates=clusters.create_certificates(data, program))


def start_etcd(data):
    cluster = clusters.Etcd(data / "etcd", flags=[f"--election-timeout={ELECTION_TIMEOUT_MS}"])
    version, pids, find = cluster.version, cluster.pids, cluster.leader_address
    return [
        System("etcd (lease per client)", REPLICATED, version, "etcd", pids, find),
        System("etcd (lease per lock)", REPLICATED, version, "etcd-lease-per-lock", pids, find),
    ]


def start_consul(data):
    base, pids, program = free_base(), [], PROGRAMS / "consul"
    for node in NODES:
        folder = data / f"consul-{node}"
        settings = {
            "server": True,
            "bootstrap_expect": len(NODES),
            "node_name": f"node-{node}",
            "data_dir": str(folder),
            "bind_addr": HOST,
            "ports": {"http": base + node, "server": base + 100 + node, "serf_lan": base + 200 + node, "serf_wan": -1, "dns": -1},
            "retry_join": [f"{HOST}:{base + 201}"],
            "retry_interval": "1s",
            "log_level": "err",
            "disable_update_check": True,
        }
        folder.with_suffix(".json").write_text(json.dumps(settings))
        pids.append(start_server(folder, program, "agent", "-config-file", folder.with_suffix(".json")).pid)
    ports = [base + node for node in NODES]
    # A session needs the health check of its node.
    finder("Consul", ports, "GET /v1/health/state/passing HTTP/1.0\r\n\r\n", f"(?s)(serfHealth.*){{{len(NODES)}}}")()
    find = finder("Consul", ports, "GET /v1/agent/self HTTP/1.0\r\n\r\n", r'"leader": ?"true"')
    return [System("Consul", REPLICATED, version_of(program, "version"), "consul", pids, find)]


def start_zookeeper(data):
    cluster = clusters.ZooKeeper(data / "zookeeper")
    # Three JVMs compile their code on the same processors.
    return [System("ZooKeeper", REPLICATED, cluster.version, "zookeeper", cluster.pids, cluster.leader_address, warm_up=25)]


def start_postgresql(data, cleanup):
    port, folder = free_base() + 1, data / "postgresql"
    user = AS_NOBODY if os.geteuid() == 0 else []
    subprocess.check_output([*user, PROGRAMS / "initdb", "--username=postgres", "--auth=trust", "--no-locale", folder])
    server = start_server(folder, *user, PROGRAMS / "postgres", "-D", folder, "-h", HOST, "-p", port, "-k", "")
    # After SIGKILL, its shared memory would remain.
    cleanup.callback(lambda: (server.send_signal(signal.SIGQUIT), server.wait(30)))
    schema = "CREATE SEQUENCE token; CREATE TABLE lease (name text PRIMARY KEY, holder text, token bigint, expires timestamptz)"
    create = [PROGRAMS / "psql", "-X", "-h", HOST, "-p", str(port), "-U", "postgres", "-c", schema]
    wait_for(lambda: processes.run(create, START_SECONDS)[0] == 0, START_SECONDS, "PostgreSQL", interval=0.5)
    version = version_of(PROGRAMS / "postgres", "--version")
    return [System("PostgreSQL", SINGLE, version, "postgresql", [server.pid], lambda: f"{HOST}:{port}")]


def start_redis(data):
    program = PROGRAMS / "redis-server"

    def start(name, *flags):
        port = free_base() + 1
        command = [program, "--bind", HOST, "--port", port, "--dir", data, "--save", "", *flags]
        server, find = start_server(data / f"redis-{port}", *command), finder(name, [port], "PING\r\nQUIT\r\n", "PONG")
        return System(name, SINGLE, version_of(program, "--version"), "redis", [server.pid], find)

    return [start("Redis (appendfsync always)", "--appendonly", "yes", "--appendfsync", "always"), start("Redis (memory only)")]
