"""Runs `leasehold dev` for a test."""

from __future__ import annotations

import contextlib
import importlib.metadata
import json
import os
import signal
import subprocess
import tempfile
import threading
from typing import Mapping

from .. import _test_servers
from .._client import Client
from .._core.messages import PARSE_ERRORS

#: After how many seconds a server that does not start or stop is killed.
_TIMEOUT = 60.0


def _locate(program: str) -> str:
    """Prefers the program of `leasehold-server`. It is not in PATH unless the virtual environment is active."""
    with contextlib.suppress(importlib.metadata.PackageNotFoundError):
        for file in importlib.metadata.files("leasehold-server") or []:
            if file.name == program and os.access(file.locate(), os.X_OK):
                return os.fspath(file.locate())
    return program


class _LocalClient(Client):
    def _variables(self) -> Mapping[str, str]:
        # The credentials in the environment belong to another cluster.
        return {}


class Server:
    """A real, empty server on a free port. It ends with its `with` block, at `close`, or with this process.

    Until then, no client of this process reaches another cluster unless it has the argument `endpoints`. Its requests
    fail with the code `usage`, so that a test cannot complete a job in the real cluster of the environment.
    """

    __module__ = "leasehold.testing"

    def __init__(self, program: str | os.PathLike[str] = "leasehold") -> None:
        """Starts the program, and waits until it is ready. Raises `RuntimeError` if that fails."""
        command = [_locate(os.fspath(program)), "dev", "--temporary", "--port", "0", "-o", "json"]
        variables = {name: value for name, value in os.environ.items() if not name.startswith("LEASEHOLD_")}
        with tempfile.TemporaryFile("a+") as log:
            try:
                self._process = subprocess.Popen(
                    command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, env=variables
                )
            except OSError as cause:
                raise RuntimeError(
                    f"cannot run {program}: install the server with `pip install leasehold-server`, "
                    "or add its directory to PATH"
                ) from cause
            line = self._read_line()
            try:
                ready = json.loads(line)
                #: For further clients, and for the command line.
                self.endpoints = str(ready["endpoints"])
                self._pids = [int(pid) for pid in ready["pids"]]
            except PARSE_ERRORS:
                self._terminate()
                log.seek(0)
                raise RuntimeError(f"{' '.join(command)} has not started: {line}{log.read(4096)}") from None
        #: A client of this server. `close` closes it.
        self.client: Client = _LocalClient(self.endpoints)
        _test_servers.running.add(self.endpoints)

    def __enter__(self) -> Server:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def revoke(self, name: str) -> None:
        """Ends the claims that hold a lease. Each holder notices that at its next renewal or save."""
        with _LocalClient(self.endpoints) as client:
            # Without a holder, the request without a claim raises `not_found`.
            for keys in [{"claim": holder.claim_id} for holder in client.get(name).holders] or [{}]:
                client.call("POST", "revoke", {"name": name, **keys})

    def pause(self) -> None:
        """Begins an outage: the server answers nothing until `resume`."""
        self._send(signal.SIGSTOP)

    def resume(self) -> None:
        """Ends the outage."""
        self._send(signal.SIGCONT)

    def close(self) -> None:
        """Closes `client`, stops the server, and deletes its data."""
        try:
            # Unlike `close`, this also ends the leases from `acquire`, which must not outlive their server.
            with self.client:
                self.resume()
        finally:
            _test_servers.running.discard(self.endpoints)
            self._terminate()

    def _read_line(self) -> str:
        watchdog = threading.Timer(_TIMEOUT, self._process.kill)
        watchdog.start()
        try:
            return self._process.stdout.readline().decode(errors="replace") if self._process.stdout else ""
        finally:
            watchdog.cancel()

    def _send(self, number: int) -> None:
        # After the end of the server, other processes can have these IDs.
        for pid in self._pids if self._process.poll() is None else []:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def _terminate(self) -> None:
        with self._process:
            self._process.terminate()
            try:
                self._process.wait(_TIMEOUT)
            except subprocess.TimeoutExpired:
                self._process.kill()
