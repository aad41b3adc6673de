"""Clusters of real processes, whose nodes are started and stopped one by one."""

import os
import re
import shutil
import signal

from harness import processes, wire
from harness.client import Client, Closed, Connection, ConnectionRefusedByNode, Late
from harness.network import Machine
from harness.ports import free_base
from harness.timing import boot_time, wait_for

#: The format of a node's log lines: time, level, event, message.
LOG_LINE = re.compile(r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z (debug|info|notice|warning|error) \w+( .*)?$")
#: The format of the last line of a command that fails.
FAILURE_LINE = re.compile(r'^leasehold: .* \(\w+\)$|^\{"error": "\w+", "message": ".*\}$')


class Node:
    """A node, running or not."""

    def __init__(self, cluster, number):
        self.cluster, self.id = cluster, number
        self.machine = cluster.lan.add() if cluster.lan else Machine("127.0.0.1")
        self.client_address = f"{self.machine.address}:{cluster.base + number}"
        self.peer_address = f"{self.machine.address}:{cluster.base + 100 + number}"
        self.http_address = f"{self.machine.address}:{cluster.base + 200 + number}"
        self.data = f"{cluster.directory}/{number}"
        self.log = f"{cluster.directory}/{number}.log"
        #: The address of the cluster to join; None for the first members.
        self.join = None
        self.process = None
        self.starts = 0
        self._log_end = 0

    def arguments(self, **other):
        """The command that runs the node. Keyword arguments replace flags."""
        words = {
            "id": self.id,
            "data": self.data,
            "listen-client": self.client_address,
            "listen-peer": self.peer_address,
            "cluster": self.cluster.members,
        }
        if self.join:
            del words["cluster"]
            words["join"] = self.join
        if self.cluster.http:
            words["listen-http"] = self.http_address
        words.update(self.cluster.options)
        words.update({key.replace("_", "-"): value for key, value in other.items()})
        command = [self.cluster.binary, "serve"]
        for key, value in words.items():
            if value is not None:
                # Each node has a certificate folder of its own.
                command += [f"--{key}"] if value is True else [f"--{key}", str(value).replace("{id}", str(self.id))]
        return command

    def start(self, before=(), **other):
        """Starts the node, without waiting until it is ready."""
        assert not self.is_running, f"node {self.id} is already running"
        with open(self.log, "ab") as log:
            self._log_end = log.tell()
            self.process = processes.start(
                [*self.machine.prefix, *before, *self.arguments(**other)], stdout=log, stderr=log, start_new_session=True
            )
        self.starts += 1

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
    `lan`, each node has a machine of its own.
    """

    def __init__(self, stage, name, nodes=3, identity=None, http=False, lan=None, **options):
        self.identity, self.http, self.lan = identity, http, lan
        self.binary = stage.binary
        self.options = {key.replace("_", "-"): value for key, value in options.items()}
        self.base = free_base()
        self.directory = f"{stage.directory}/{name}"
        os.makedirs(self.directory)
        self.nodes = {number: Node(self, number) for number in range(1, nodes + 1)}
        self._founders = list(self.nodes.values())
        self._clients = []
        stage.clusters.append(self)

    @property
    def members(self):
        return ",".join(f"{node.id}={node.peer_address}/{node.client_address}" for node in self._founders)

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
        """Starts all nodes, and waits until they follow one leader."""
        for node in self.nodes.values():
            node.start(**other)
        return self.ready()

    def join(self, number):
        """Starts another node, which joins as a learner."""
        node = Node(self, number)
        node.join = next(other for other in self.running).client_address
        self.nodes[number] = node
        node.start()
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
                    assert LOG_LINE.match(line) or FAILURE_LINE.match(line) or line.startswith("strace: "), (
                        f"node {node.id} wrote an invalid log line: {line[:300]!r}"
                    )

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
