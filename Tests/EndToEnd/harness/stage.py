"""The owner of everything that a test creates: its directory, its clusters and its processes."""

import contextlib
import os
import pathlib
import shutil
import tempfile

from harness import processes

_MEMORY = "/dev/shm"


class Stage:
    """The binary under test, and an empty directory.

    The directory is in memory unless `on_disk` is set. On a shared disk, the writes of one test stall the syncs of another,
    whose leader then changes unexpectedly.
    """

    def __init__(self, binary, on_disk):
        in_memory = not on_disk and os.access(_MEMORY, os.W_OK) and shutil.disk_usage(_MEMORY).free > 2 << 30
        self.binary = binary
        self.directory = tempfile.mkdtemp(prefix="e2e-", dir=_MEMORY if in_memory else "/tmp")
        self.clusters = []
        #: Set if a test fails. The directory then stays, and the clusters are killed without checks.
        self.has_failed = False
        self._earlier_processes = processes.started()

    def logs(self):
        """The last lines of every log, by path."""
        return {
            str(log): "\n".join(log.read_text(errors="replace").splitlines()[-8:])
            for log in sorted(pathlib.Path(self.directory).glob("**/*.log"))
        }

    def close(self):
        """Checks that all nodes stop cleanly, then ends the other processes that were started since the stage was created."""
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(processes.end_all, keep=self._earlier_processes)
            for cluster in self.clusters:
                cleanup.callback(cluster.close_clients)
            if self.has_failed:
                return
            for cluster in self.clusters:
                cluster.stop()
        shutil.rmtree(self.directory, ignore_errors=True)
