"""Measures the resources of nodes and clients."""

import contextlib
import os
import pathlib
import re


def memory(pid):
    """In MiB. Pages of files do not count: the kernel drops and loads them at any time."""
    sizes = re.findall(r"^(?:RssAnon|VmSwap):\s*(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text(), re.MULTILINE)
    if not sizes:
        raise ProcessLookupError(pid)
    return sum(map(int, sizes)) / 1024


def descriptors(pid):
    return len(os.listdir(f"/proc/{pid}/fd"))


def disk(folder):
    """In MiB."""
    return sum(path.stat().st_size for path in pathlib.Path(folder).rglob("*")) / (1 << 20)


def take_sample(nodes, clients):
    """`clients` has lists of process IDs by name. Returns None while a process is down, or if a file has just been deleted."""
    named = {f"node {node.id}": [node.pid] for node in nodes} | clients
    # Connections move from node to node, so only their sum is steady.
    pooled = {"all nodes": [node.pid for node in nodes]} | clients
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return {
            "memory": {name: round(sum(map(memory, pids)), 2) for name, pids in named.items()},
            "descriptors": {name: sum(map(descriptors, pids)) for name, pids in pooled.items()},
            "disk": {f"node {node.id}": round(disk(node.data), 2) for node in nodes},
        }
    return None
