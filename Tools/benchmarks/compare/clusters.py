"""Three nodes of Leasehold, etcd or ZooKeeper, which can be stopped, restarted and slowed down one by one."""

import collections
import os
import pathlib
import re
import socket
import subprocess
import types

import harness.cluster
from harness import processes
from harness.command_line import CommandLine
from harness.paths import BUILD
from harness.ports import free_base
from harness.slow_disks import SlowDisks
from harness.timing import wait_for

DEBIAN = BUILD / "debian-13"
ETCD = DEBIAN / "usr/bin/etcd"
ZOOKEEPER = pathlib.Path("/usr/share/java/zookeeper.jar")

HOST, NODES = "127.0.0.1", (1, 2, 3)
START_SECONDS = 120

Status = collections.namedtuple("Status", "is_leader term applied")


def start_server(log, *command):
    with open(f"{log}.log", "ab") as file:
        return processes.start([str(word) for word in command], stdout=file, stderr=file, start_new_session=True)


def version_of(*command):
    return re.search(r"\d+(\.\d+)+", subprocess.check_output(command, text=True))[0]


def ask(port, request):
    """Returns the response, which is empty after a failure."""
    try:
        with socket.create_connection((HOST, port), 5) as connection, connection.makefile("rb") as response:
            connection.sendall(request.encode())
            return response.read().decode(errors="replace")
    except OSError:
        return ""


class Cluster:
    """Subclasses implement `launch`, and `status`, which returns None unless the node knows a leader."""

    def __init__(self, folder, base, has_slow_disks):
        folder.mkdir(parents=True, exist_ok=True)
        self.folder, self.base, self.processes = folder, base, {}
        self.disks = SlowDisks(folder) if has_slow_disks else None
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

    def endpoints(self, nodes=NODES):
        """The addresses for the Go library."""
        return ",".join(f"{HOST}:{self.base + node}" for node in nodes)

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

    def __init__(self, folder, name, program, has_slow_disks=False, **options):
        self.name, self.program = name, os.path.abspath(program)
        self.version = version_of(self.program, "--version")
        stage = types.SimpleNamespace(binary=self.program, directory=folder.parent, clusters=[])
        cluster = harness.cluster.Cluster(stage, folder.name, http=True, **options)
        self.nodes = cluster.nodes
        super().__init__(folder, cluster.base, has_slow_disks)
        cluster.init()
        line = CommandLine(self.program, cluster.endpoints, LEASEHOLD_TLS=cluster.identity or "")
        line.value(None, "settings", "set", "state-bytes", str(8 << 30))

    def launch(self, node, prefix):
        self.nodes[node].start(before=prefix)
        return self.nodes[node].process

    def status(self, node):
        status = self.nodes[node].status()
        return Status(status["role"] == "leader", status["term"], status["applied"]) if status and status["leader"] else None

    def endpoints(self, nodes=NODES):
        return ",".join(self.nodes[node].http_address for node in nodes)

    def native_endpoints(self, nodes=NODES):
        return ",".join(self.nodes[node].client_address for node in nodes)

    def lock_command(self, name, ttl):
        return [self.program, "run", name, "--ttl", f"{ttl}s", "--wait", "forever", "--endpoints", self.native_endpoints(), "--"]


class Etcd(Cluster):
    name = library = "etcd"

    def __init__(self, folder, has_slow_disks=False, flags=()):
        self.flags, self.version = flags, version_of(ETCD, "--version")
        super().__init__(folder, free_base(), has_slow_disks)

    def launch(self, node, prefix):
        peers = {other: f"http://{HOST}:{self.base + 100 + other}" for other in NODES}
        settings = {
            "name": node,
            "data-dir": self.folder / str(node),
            "listen-client-urls": f"http://{self.endpoints([node])}",
            "advertise-client-urls": f"http://{self.endpoints([node])}",
            "listen-peer-urls": peers[node],
            "initial-advertise-peer-urls": peers[node],
            "initial-cluster": ",".join(f"{name}={url}" for name, url in peers.items()),
            "log-level": "error",
        }
        flags = [f"--{name}={value}" for name, value in settings.items()]
        return start_server(self.folder / str(node), *prefix, ETCD, *flags, *self.flags)

    def status(self, node):
        response = ask(self.base + node, "POST /v3/maintenance/status HTTP/1.0\r\nContent-Length: 2\r\n\r\n{}")
        fields = {name: int(value) for name, value in re.findall(r'"(\w+)":\s*"(\d+)"', response)}
        if not fields.get("leader"):
            return None
        return Status(fields["leader"] == fields["member_id"], fields.get("raftTerm", 0), fields.get("raftAppliedIndex", 0))

    def lock_command(self, name, ttl):
        return [ETCD.with_name("etcdctl"), "lock", name, f"--ttl={ttl}", "--endpoints", self.endpoints(), "--"]


class ZooKeeper(Cluster):
    name, library = "ZooKeeper", "zookeeper"

    def __init__(self, folder, has_slow_disks=False):
        self.version = max(ZOOKEEPER.parent.glob("zookeeper-[0-9]*.jar")).stem.removeprefix("zookeeper-")
        super().__init__(folder, free_base(), has_slow_disks)

    def launch(self, node, prefix):
        folder = self.folder / str(node)
        folder.mkdir(exist_ok=True)
        (folder / "myid").write_text(f"{node}\n")
        settings = {"dataDir": folder, "clientPortAddress": HOST, "clientPort": self.base + node, "maxClientCnxns": 0}
        # The timeouts are those of zoo_sample.cfg.
        settings |= {"tickTime": 2000, "initLimit": 10, "syncLimit": 5, "admin.enableServer": "false"}
        settings |= {f"server.{other}": f"{HOST}:{self.base + 100 + other}:{self.base + 200 + other}" for other in NODES}
        (folder / "zoo.cfg").write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
        main = "org.apache.zookeeper.server.quorum.QuorumPeerMain"
        return start_server(folder, *prefix, "java", "-Xmx1g", "-cp", ZOOKEEPER, main, folder / "zoo.cfg")

    def status(self, node):
        found = re.search(r"Zxid: (\w+)\nMode: (\w+)", ask(self.base + node, "srvr"))
        # A transaction ID consists of the epoch and a counter.
        return found and Status(found[2] == "leader", *divmod(int(found[1], 16), 1 << 32))
