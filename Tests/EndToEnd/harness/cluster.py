"""Clusters of real processes, whose nodes are started and stopped one by one."""

import os
import re
import shutil
import signal

from harness import processes, wire
from harness.client import Client, Closed, Connection, ConnectionRefusedByNode, Late
from harness.command_line import CommandLine
from harness.network import Machine
from harness.ports import free_base
from harness.timing import boot_time, wait_for

#: The format of a node's log lines: time, level, event, message.
LOG_LINE = re.compile(r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z (debug|info|notice|warning|error) \w+( .*)?$")
#: The same with `-o json`.
JSON_LOG_LINE = re.compile(r'^\{"time": "[^"]+Z", "level": "\w+", "event": "\w+", "message": ".*\}$')
#: The format of the last line of a command that fails.
FAILURE_LINE = re.compile(r'^leasehold: .* \(\w+\)$|^\{"error": "\w+", "class": "\w+", "message": ".*\}$')


class Node:
    """A node, running or not. `id` is the number of its machine. That is also its ID in the cluster, if it is a founder."""

    def __init__(self, cluster, number):
        self.cluster, self.id = cluster, number
        # Certificates tell nodes apart by their hosts.
        has_own_host = cluster.identity or cluster.same_ports
        self.machine = cluster.lan.add() if cluster.lan else Machine(f"127.0.0.{number if has_own_host else 1}")
        self.host = self.machine.address
        port = cluster.base + (1 if cluster.same_ports else number)
        self.client_address, self.peer_address, self.http_address = (f"{self.host}:{port + offset}" for offset in (0, 100, 200))
        self.config = f"{cluster.directory}/{number}.conf"
        self.data = f"{cluster.directory}/{number}"
        self.log = f"{cluster.directory}/{number}.log"
        self.process = None
        self.starts = 0
        self._log_end = 0

    def _flags(self, other):
        own = {"node-name": self.client_address, "data": self.data, "listen-http": None if self.cluster.http else "off"}
        flags = own | self.cluster.options | {key.replace("_", "-"): value for key, value in other.items()}
        return {key: value for key, value in flags.items() if value is not None}

    def _text(self, value):
        return str(value).replace("{id}", str(self.id)).replace("{host}", self.host)

    def arguments(self, **other):
        """The command that runs the node. Keyword arguments replace flags. `{id}` and `{host}` stand for those of the node."""
        command = [self.cluster.binary, "serve", "--config", self.config]
        for key, value in self._flags(other).items():
            command += [f"--{key}"] if value is True else [f"--{key}", self._text(value)]
        return command

    def declare(self, *numbers):
        """Writes the node's configuration file with this list."""
        settings = {key: value for key, value in self._flags({}).items() if key in ("node-name", "data", "tls")}
        settings["nodes"] = ",".join(self.cluster.nodes[number].client_address for number in numbers)
        with open(f"{self.config}.new", "w", encoding="utf-8") as file:
            file.writelines(f"{key} = {self._text(value)}\n" for key, value in settings.items())
        os.replace(f"{self.config}.new", self.config)

    def start(self, before=(), **other):
        """Starts the node, without waiting until it is ready."""
        assert not self.is_running, f"node {self.id} is already running"
        with open(self.log, "ab") as log:
            self._log_end = log.tell()
            self.process = processes.start(
                [*self.machine.prefix, *before, *self.arguments(**other)],
                env=os.environ | self.cluster.variables,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self.starts += 1

    @property
    def tls_folder(self):
        """None without TLS."""
        folder = self.cluster.options.get("tls")
        return folder and self._text(folder)

    @property
    def is_running(self):
        return self.process is not None and self.process.poll() is None

    @property
    def pid(self):
        return self.process.pid

    def said(self):
        """The log since the last start."""
        with open(self.log, "rb") as log:
            log.seek(self._log_end)
            return log.read().decode(errors="replace")

    def await_log(self, text, seconds=30):
        wait_for(lambda: text in self.said(), seconds, f"{text!r} in the log of node {self.id}", interval=0.1)

    def lose_disk(self):
        if self.is_running:
            self.kill()
        shutil.rmtree(self.data)

    def kill(self):
        """Sends SIGKILL and waits for the end of the process."""
        os.kill(self.pid, signal.SIGKILL)
        self.gone()

    def gone(self):
        """Waits for the end of the process. Returns the exit status."""
        status = self.process.wait(timeout=10)
        processes.forget(self.process)
        return status

    def exit_within(self, seconds):
        """Returns the exit status of a node that must exit by itself."""
        wait_for(lambda: not self.is_running, seconds, f"exit of node {self.id} (log: {self.said()[-400:]!r})")
        return self.gone()

    def status(self, timeout=0.5):
        """The node's status; None if it does not answer."""
        try:
            connection = Connection(self.client_address, timeout=timeout, tls=self.cluster.identity)
        except (OSError, Closed, Late, ConnectionRefusedByNode):
            return None
        try:
            answer = connection.ask(wire.STATUS, timeout=timeout)
            return answer.get("status")
        except (OSError, Closed, Late, ConnectionRefusedByNode):
            return None
        finally:
            connection.close()


class Cluster:
    """A cluster with its own directory and ports. Keyword arguments are flags of `serve` for every node.

    With `identity`, a certificate folder, its statuses are read over TLS. With `http`, its nodes serve HTTP. With
    `lan`, each node has a machine of its own. With an identity, `init` also grants `rule`, unless that is None.
    Only a test in a network namespace may choose the `base` of the ports. With `same_ports`, the nodes differ only in their
    hosts, so that one name can stand for all.
    """

    #: Added to the environment of the nodes. This saves three seconds for each cluster.
    variables = {"LEASEHOLD_SERVE_INIT_AT_ONCE_FOR_TESTS": "1"}

    def __init__(
        self,
        stage,
        name,
        nodes=3,
        identity=None,
        http=False,
        lan=None,
        rule="client/* hold",
        base=None,
        same_ports=False,
        **options,
    ):
        self.identity, self.http, self.lan, self.rule = identity, http, lan, rule
        self.same_ports = same_ports
        self.binary = stage.binary
        self.options = {key.replace("_", "-"): value for key, value in options.items()}
        self.base = base or free_base()
        self.directory = f"{stage.directory}/{name}"
        os.makedirs(self.directory)
        self.nodes = {number: Node(self, number) for number in range(1, nodes + 1)}
        self.is_initialized = False
        self.declare(*self.nodes)
        self._clients = []
        stage.clusters.append(self)

    def declare(self, *numbers):
        """Gives all machines this list."""
        for node in self.nodes.values():
            node.declare(*numbers)
        self.declared = [self.nodes[number] for number in numbers]

    def init(self):
        """Runs `leasehold init`, and returns its result."""
        self.is_initialized = True
        endpoints = ",".join(node.client_address for node in self.declared)
        line = CommandLine(self.binary, endpoints, LEASEHOLD_TLS=str(self.identity or ""))
        result = line.value(None, "init", seconds=60)
        if self.identity and self.rule and result["initialized"]:
            line.value(None, "rule", "add", *self.rule.split(), "--timeout", "50s", seconds=60)
        return result

    @property
    def addresses(self):
        return [node.client_address for node in self.nodes.values()]

    @property
    def endpoints(self):
        return ",".join(self.addresses)

    @property
    def running(self):
        return [node for node in self.nodes.values() if node.is_running]

    def client(self, **options):
        client = Client(self.addresses, **{"tls": self.identity} | options)
        self._clients.append(client)
        return client

    def start(self, **other):
        """Starts all nodes, and waits until they follow one leader. The first call initializes the cluster."""
        for node in self.nodes.values():
            node.start(**other)
        if not self.is_initialized:
            self.init()
        return self.ready()

    def join(self, number):
        """Declares and starts another node, and waits until it is a learner."""
        node = self.nodes[number] = Node(self, number)
        self.declare(*self.nodes)
        node.start()
        assert wait_for(node.status, 30, f"node {number} to join")["id"] == number, "ID of the new node"
        return node

    def forget(self, node):
        """Stops a node that was removed from the cluster."""
        node.process.send_signal(signal.SIGTERM)
        assert node.exit_within(5) == 0, f"exit status of the removed node {node.id}"
        del self.nodes[node.id]

    def statuses(self, timeout=0.5):
        """The statuses of the running nodes that answer, by ID."""
        found = {node.id: node.status(timeout) for node in self.running}
        return {number: status for number, status in found.items() if status}

    def leader(self, seconds=15, other_than=None):
        """Waits for a leader and returns it."""

        def find():
            leading = [status for status in self.statuses().values() if status["role"] == "leader"]
            leading = [status for status in leading if status["id"] != other_than]
            return max(leading, key=lambda status: status["term"]) if leading else None

        return self.nodes[wait_for(find, seconds, "a leader")["id"]]

    def ready(self, seconds=20):
        """Waits until all running nodes follow one leader, and returns it."""

        def find():
            statuses = self.statuses()
            if len(statuses) < len(self.running):
                return None
            leaders = [status["id"] for status in statuses.values() if status["role"] == "leader"]
            if len(leaders) == 1 and all(status["leader"] == leaders[0] for status in statuses.values()):
                return leaders[0]
            return None

        return self.nodes[wait_for(find, seconds, "one leader for all nodes")]

    def agree(self, seconds=15):
        """Waits until all nodes have the same applied index, and returns it with the digest.

        Fails if two nodes have different digests at the same index.
        """
        assert len(self.running) == len(self.nodes), "number of running nodes"
        goal = max(status["commit"] for status in wait_for(self.statuses, seconds, "an answer of a node").values())
        digests = {}

        def find():
            statuses = self.statuses()
            for status in statuses.values():
                known = digests.setdefault(status["applied"], status["digest"])
                assert status["digest"] == known, f"digest of node {status['id']} at index {status['applied']}"
            places = {status["applied"] for status in statuses.values()}
            if len(statuses) == len(self.nodes) and len(places) == 1 and min(places) >= goal:
                return min(places), digests[min(places)]
            return None

        return wait_for(find, seconds, "the same index and digest on all nodes")

    def check_logs(self):
        """Checks the format of every line that the nodes have written to standard error."""
        for node in self.nodes.values():
            if not os.path.exists(node.log):
                continue
            with open(node.log, encoding="utf-8", errors="replace") as log:
                for line in log.read().splitlines():
                    # strace shares the standard error of its process.
                    is_valid = any(pattern.match(line) for pattern in (LOG_LINE, JSON_LOG_LINE, FAILURE_LINE))
                    assert is_valid or line.startswith("strace: "), f"node {node.id} wrote an invalid log line: {line[:300]!r}"

    def close_clients(self):
        for client in self._clients:
            client.close()

    def stop(self):
        """Sends SIGTERM to all nodes. Each must exit with 0 within 5 s."""
        self.close_clients()
        stopping = self.running
        began = boot_time()
        for node in stopping:
            node.process.send_signal(signal.SIGTERM)
        for node in stopping:
            status = node.exit_within(max(5 - (boot_time() - began), 0.1))
            assert status == 0, f"exit status of node {node.id} after SIGTERM"
        self.check_logs()

    def destroy(self):
        """Kills the remaining nodes and deletes the data."""
        self.close_clients()
        for node in self.running:
            node.kill()
        shutil.rmtree(self.directory, ignore_errors=True)
