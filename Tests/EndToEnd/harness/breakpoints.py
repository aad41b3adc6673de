"""Stops processes directly before a chosen sync, rename, removal or mkdir.

A call is a text with paths that are relative to the node's data directory, such as `sync journal` or
`rename identity.tmp identity`. A pattern is such a text with the wildcards of a shell.
"""

import fnmatch
import os
import select
import socket
import threading

from harness import processes
from harness.paths import PROGRAMS


class Breakpoint:
    """Waits for calls that match the patterns in their order, and stops the last one. Other calls may come between them.

    Without patterns, it stops nothing and only records the calls.
    """

    def __init__(self, nodes, patterns):
        self.nodes, self.remaining = nodes, list(patterns)
        #: The stopped call. None until the breakpoint is reached.
        self.call = None
        #: The calls of these nodes that have proceeded.
        self.passed = []

    def stops(self, node, call):
        """Whether a call must wait. After the breakpoint is reached, all calls of its nodes must."""
        if node not in self.nodes:
            return False
        if self.remaining and fnmatch.fnmatchcase(call, self.remaining[0]):
            self.remaining.pop(0)
            if not self.remaining:
                self.call = call
        if self.call is None:
            self.passed.append(call)
        return self.call is not None


def _is_waiting(connection):
    """False if the process was killed after its report. Its call must not count for a later breakpoint."""
    poll = select.poll()
    poll.register(connection, select.POLLHUP)
    return not poll.poll(0)


class DiskCalls:
    """Receives the calls of the programs that `prefix` starts. Each node's data directory must have a parent of its own."""

    def __init__(self, directory, nodes):
        library, address = f"{directory}/report-disk-calls.so", f"{directory}/disk-calls"
        command = ["clang", "-O", "-shared", "-fPIC", "-o", library, PROGRAMS / "report-disk-calls.c"]
        status, _, error = processes.run(command, 120)
        assert status == 0, error
        self.prefix = ["env", f"LD_PRELOAD={library}", f"REPORT_DISK_CALLS={address}"]
        self._nodes, self._breakpoint, self._stopped = nodes, None, []
        self._lock = threading.Lock()
        self._listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._listener.bind(address)
        self._listener.listen()
        self._thread = threading.Thread(target=self._serve, daemon=True)
        self._thread.start()

    def set_breakpoint(self, nodes, patterns):
        with self._lock:
            self._breakpoint = Breakpoint(nodes, patterns)
            return self._breakpoint

    def clear_breakpoint(self):
        """Lets the stopped calls proceed, if their processes still exist."""
        with self._lock:
            self._breakpoint = None
            while self._stopped:
                self._stopped.pop().close()

    def close(self):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._thread.join()
        self._listener.close()
        self.clear_breakpoint()

    def _serve(self):
        while True:
            try:
                connection, _ = self._listener.accept()
            except OSError:  # The listener was shut down.
                return
            node, call = self._parse(connection.recv(1 << 16).decode())
            with self._lock:
                if self._breakpoint and _is_waiting(connection) and self._breakpoint.stops(node, call):
                    self._stopped.append(connection)
                else:
                    connection.close()

    def _parse(self, message):
        """Returns the node and the call of a report. Both are None if it concerns no node."""
        verb, *paths = message.split("\t")
        for node in self._nodes:
            if paths and f"{paths[0]}/".startswith(os.path.dirname(node.data) + "/"):
                return node, " ".join([verb, *(os.path.relpath(path, node.data) for path in paths)])
        return None, None
