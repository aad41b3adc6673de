"""Nodes on volumes of their own, which a test can fill."""

import errno
import os
import shutil

import pytest

from harness import processes


def skip_without_right_to_mount(stage):
    command = ["unshare", "-m", "mount", "-t", "tmpfs", "tmpfs", stage.directory]
    if not shutil.which("unshare") or processes.run(command, 20)[0] != 0:
        pytest.skip("needs the right to mount volumes")


def start_on_volume(node, size, **other):
    """Starts a node on its own volume, which disappears with the process."""
    os.makedirs(node.data, exist_ok=True)
    mount = f'mount -t tmpfs -o size={size} tmpfs {node.data} && exec "$@"'
    node.start(before=["unshare", "-m", "sh", "-c", mount, "sh"], **other)


def fill(node):
    """Fills a node's volume completely. Returns the path of the file."""
    path = f"/proc/{node.pid}/root{node.data}/filled"
    with open(path, "wb", buffering=0) as file:
        for size in (1 << 16, 1 << 12):
            try:
                while file.write(bytes(size)) == size:
                    pass
            except OSError as error:
                assert error.errno == errno.ENOSPC, f"filling {path} failed with {error}"
    return path
