"""Reads and changes the membership of a cluster with the command line."""

import time

from harness.timing import boot_time


def voters(line):
    """The IDs of all voters."""
    listed = line.value(["nodes"], "node", "list")["nodes"]
    return sorted(node["id"] for node in listed if node["voter"])


def addresses(line):
    """The peer and client addresses of all nodes, by ID."""
    listed = line.value(["nodes"], "node", "list")["nodes"]
    return {node["id"]: (node["peer_address"], node["client_address"]) for node in listed}


def change(line, *words):
    """Changes the membership. Retries while the learner is catching up or another change is in progress."""
    end = boot_time() + 30
    while True:
        status, _, error = line.run("node", *words, "-o", "json")
        if status == 0:
            return
        is_transient = any(code in error for code in ('"in_progress"', '"overloaded"'))
        assert is_transient and boot_time() < end, f"node {' '.join(words)} failed with {status}: {error.strip()[-300:]}"
        time.sleep(0.2)
