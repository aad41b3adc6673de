"""What the clients that start a command for each call have in common."""

import os
import subprocess
import tempfile

from threads_driver import Operation

#: It is in the working directory, which is on the disk of the nodes.
backups = tempfile.TemporaryDirectory(dir=".")
close = backups.cleanup


def run(*words: str) -> bytes:
    """Returns the output of the client's program."""
    result = subprocess.run([os.environ["PROGRAM"], *words], stdin=subprocess.DEVNULL, capture_output=True)
    assert result.returncode == 0, result.stderr
    return result.stdout


def list_operation(prefix: str, size: int, *words: str) -> Operation:
    def operate(_: int) -> None:
        assert run(*words).count(prefix.encode()) == size

    return operate


def backup_operation(*words: str) -> Operation:
    return lambda number: run(*words, f"{backups.name}/{number}")
