"""Three nodes of Leasehold, etcd or ZooKeeper, which can be stopped, restarted and slowed down one by one."""

import collections
import contextlib
import functools
import json
import os
import pathlib
import re
import socket
import struct
import subprocess
import time
import types

import harness.cluster
import zones
from harness import processes, tls
from harness.client import tls_context
from harness.command_line import CommandLine
from harness.network import Machine
from harness.paths import BUILD
from harness.ports import free_base
from harness.slow_disks import SlowDisks
from harness.timing import boot_time, wait_for

DEBIAN = BUILD / "debian-13"
ETCD = DEBIAN / "usr/bin/etcd"
ZOOKEEPER = pathlib.Path("/usr/share/java/zookeeper.jar")

HOST, NODES = "127.0.0.1", (1, 2, 3)
START_SECONDS = 120

Status = collections.namedtuple("Status", "is_leader term applied")


def start_server(log, *command):
    with open(f"{log}.log", "ab") as file:
        return processes.start([str(word) for word in command], stdout=file, stderr=file, start_new_session=True)


@functools.cache
def version_of(*command):
    return re.search(r"\d+(\.\d+)+", subprocess.check_output(command, text=True))[0]


def create_certificates(folder, program):
    """Returns the folder of all certificates. Those of clients are `client-load` and `client-other`."""
    stage = types.SimpleNamespace(binary=program, directory=folder)
    certificates = tls.create(stage, "certificates", "--nodes", ",".join([HOST, "127.0.0.2", "127.0.0.3", *zones.HOSTS]))
    for name in "load", "other":
        tls.add(stage, certificates, "client", name)
    return certificates


def connect(address, identity=""):
    host, port = address.split(":")
    connection = socket.create_connection((host, int(port)), 5)
    return tls_context(identity, None).wrap_socket(connection, server_hostname=host) if identity else connection


def ask(address, request, identity=""):
    """Returns the response, which is empty after a failure."""
    try:
        with connect(address, identity) as connection, connection.makefile("rb") as response:
            connection.sendall(request.encode())
            return response.read().decode(errors="replace")
    except OSError:
        return ""


class Cluster:
    """Subclasses implement `launch`, `is_ready`, `try_write`, and `status`, which returns None unless the node knows a leader.

    With `lan`, each node has a network namespace. With `certificates`, nodes and clients use TLS.
    """

    #: The client of the scenarios.
    probe = BUILD / "compare/probe"

    def __init__(self, folder, base=None, has_slow_disks=False, lan=None, certificates=None, machines=None):
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.base, self.processes = folder, base or free_base(), {}
        self.machines = machines or {node: lan.add() if lan else Machine(HOST) for node in NODES}
        self.certificates, self.identity = certificates, f"{certificates}/client-load" if certificates else ""
        self.disks = SlowDisks(folder) if has_slow_disks else None
        self.started_at = boot_time()
        for node in NODES:
            self.start(node)

    def start(self, node):
        self.processes[node] = self.launch(node, self.disks.prefix(node) if self.disks else [])

    def kill(self, node):
        self.processes[node].kill()
        self.processes[node].wait()

    @property
    def pids(self):
        return [process.pid for process in self.processes.values()]

    def stop(self):
        for node in NODES:
            self.kill(node)

    def resident_bytes(self, node):
        return 1024 * int(re.search(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{self.processes[node].pid}/status").read_text())[1])

    def address(self, node, offset=0):
        return f"{self.machines[node].address}:{self.base + offset + node}"

    def endpoints(self, nodes=NODES):
        """The addresses for the Go library."""
        return ",".join(map(self.address, nodes))

    def http(self, node, path, body=None):
        """Sends a GET, or a POST with a body. Returns the response with its header."""
        method, content = ("GET", "") if body is None else ("POST", json.dumps(body))
        address = self.endpoints([node])
        header = f"{method} {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\nContent-Length: {len(content)}"
        return ask(address, f"{header}\r\n\r\n{content}", self.identity)

    def leader_among(self, nodes):
        return next((node for node in nodes if (status := self.status(node)) and status.is_leader), None)

    def roles(self, nodes=NODES):
        """Waits until the nodes know a leader, and returns them with the leader first."""
        what = f"a leader of {self.name}; the logs are in {self.folder}"
        leader = wait_for(lambda: all(map(self.status, nodes)) and self.leader_among(nodes), START_SECONDS, what, interval=0.1)
        return sorted(nodes, key=lambda node: node != leader)

    def leader_address(self):
        return self.endpoints(self.roles()[:1])

    def leader_status(self, nodes=NODES):
        return wait_for(lambda: self.status(self.roles(nodes)[0]), START_SECONDS, f"the status of {self.name}")


class Leasehold(Cluster):
    library = "leasehold"

    def __init__(self, folder, name, program, has_slow_disks=False, lan=None, certificates=None, is_timed=False, **options):
        """Unless the start `is_timed`, the nodes skip the initialization delay."""
        self.name, self.program = name, os.path.abspath(program)
        self.version = version_of(self.program, "--version")
        if certificates:
            options |= {"identity": f"{certificates}/admin-ana", "tls": f"{certificates}/node-{{host}}"}
        elif lan:
            options["insecure"] = True
        stage = types.SimpleNamespace(binary=self.program, directory=folder.parent, clusters=[])
        cluster = harness.cluster.Cluster(stage, folder.name, http=True, lan=lan, **options)
        if is_timed:
            cluster.variables = {}
        self.nodes = cluster.nodes
        machines = {number: node.machine for number, node in self.nodes.items()}
        super().__init__(folder, cluster.base, has_slow_disks, certificates=certificates, machines=machines)
        cluster.init()
        if not is_timed:
            line = CommandLine(self.program, cluster.endpoints, LEASEHOLD_TLS=cluster.identity or "")
            line.value(None, "settings", "set", "state-bytes", str(8 << 30))

    def launch(self, node, prefix):
        self.nodes[node].start(before=prefix)
        return self.nodes[node].process

    def status(self, node):
        status = self.nodes[node].status()
        return Status(status["role"] == "leader", status["term"], status["applied"]) if status and status["leader"] else None

    def is_ready(self, node):
        return self.http(node, "/readyz").startswith("HTTP/1.1 200")

    def try_write(self, node):
        return '"token"' in self.http(node, "/leasehold/v1/acquire", {"name": f"first/{time.time_ns()}", "ttl": "1s"})

    def endpoints(self, nodes=NODES):
        return ",".join(self.nodes[node].http_address for node in nodes)

    def native_endpoints(self, nodes=NODES):
        return ",".join(self.nodes[node].client_address for node in nodes)

    def endpoints_with_both_ports(self, nodes):
        """The list that all libraries and the command line accept."""
        return ",".join(f"{self.nodes[node].client_address}:{self.nodes[node].http_address.split(':')[1]}" for node in nodes)

    def lock_command(self, name, ttl):
        return [self.program, "run", name, "--ttl", f"{ttl}s", "--wait", "forever", "--endpoints", self.native_endpoints(), "--"]

    def backup_command(self, node, file):
        return [self.program, "backup", "save", file, "--node", str(node), "--endpoints", self.native_endpoints([node])]


class Etcd(Cluster):
    name = library = "etcd"

    def __init__(self, folder, flags=(), **options):
        self.flags, self.version = flags, version_of(ETCD, "--version")
        super().__init__(folder, **options)

    def launch(self, node, prefix):
        scheme = "https" if self.certificates else "http"
        peers = {other: f"{scheme}://{self.address(other, 100)}" for other in NODES}
        settings = {
            "name": node,
            "data-dir": self.folder / str(node),
            "listen-client-urls": f"{scheme}://{self.address(node)}",
            "advertise-client-urls": f"{scheme}://{self.address(node)}",
            "listen-peer-urls": peers[node],
            "initial-advertise-peer-urls": peers[node],
            "initial-cluster": ",".join(f"{name}={url}" for name, url in peers.items()),
            "log-level": "error",
        }
        if self.certificates:
            own = f"{self.certificates}/node-{self.machines[node].address}"
            secure = {"cert-file": f"{own}/tls.crt", "key-file": f"{own}/tls.key", "trusted-ca-file": f"{own}/ca.crt"}
            secure["client-cert-auth"] = "true"
            settings |= secure | {f"peer-{name}": value for name, value in secure.items()}
        flags = [f"--{name}={value}" for name, value in settings.items()]
        return start_server(self.folder / str(node), *self.machines[node].prefix, *prefix, ETCD, *flags, *self.flags)

    def status(self, node):
        response = self.http(node, "/v3/maintenance/status", {})
        fields = {name: int(value) for name, value in re.findall(r'"(\w+)":\s*"(\d+)"', response)}
        if not fields.get("leader"):
            return None
        return Status(fields["leader"] == fields["member_id"], fields.get("raftTerm", 0), fields.get("raftAppliedIndex", 0))

    def is_ready(self, node):
        return '"health":"true"' in self.http(node, "/health")

    def try_write(self, node):
        return '"revision"' in self.http(node, "/v3/kv/put", {"key": "eA=="})

    def lock_command(self, name, ttl):
        return [ETCD.with_name("etcdctl"), "lock", name, f"--ttl={ttl}", "--endpoints", self.endpoints(), "--"]

    def backup_command(self, node, file):
        return [ETCD.with_name("etcdctl"), "snapshot", "save", file, "--endpoints", self.address(node)]


class ZooKeeper(Cluster):
    name, library = "ZooKeeper", "zookeeper"
    #: Flags for a JVM that starts with less processor time, and has a lower peak speed.
    LIGHT_JVM = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData")

    def __init__(self, folder, flags=(), **options):
        self.flags, self.version = flags, max(ZOOKEEPER.parent.glob("zookeeper-[0-9]*.jar")).stem.removeprefix("zookeeper-")
        super().__init__(folder, **options)

    def launch(self, node, prefix):
        folder, machine = self.folder / str(node), self.machines[node]
        folder.mkdir(exist_ok=True)
        (folder / "myid").write_text(f"{node}\n")
        settings = {"dataDir": folder, "clientPortAddress": machine.address, "clientPort": self.base + node, "maxClientCnxns": 0}
        # The timeouts are those of zoo_sample.cfg.
        settings |= {"tickTime": 2000, "initLimit": 10, "syncLimit": 5, "admin.enableServer": "false"}
        settings |= {f"server.{other}": f"{self.address(other, 100)}:{self.base + 200 + other}" for other in NODES}
        (folder / "zoo.cfg").write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
        java = ["java", "-Xmx1g", *self.flags, "-cp", ZOOKEEPER, "org.apache.zookeeper.server.quorum.QuorumPeerMain"]
        return start_server(folder, *machine.prefix, *prefix, *java, folder / "zoo.cfg")

    def status(self, node):
        found = re.search(r"Zxid: (\w+)\nMode: (\w+)", ask(self.address(node), "srvr"))
        # A transaction ID consists of the epoch and a counter.
        return found and Status(found[2] == "leader", *divmod(int(found[1], 16), 1 << 32))

    is_ready = status

    def try_write(self, node):
        """Opens a session, which is a replicated write."""
        with contextlib.suppress(OSError), connect(self.address(node)) as connection:
            # A ConnectRequest: length, version, last transaction, timeout in ms, session, and an empty password.
            connection.sendall(struct.pack(">iiqiqi16s", 44, 0, 0, 4000, 0, 16, b""))
            return connection.recv(1)
