"""The cluster of a soak."""

import concurrent.futures

from harness.declared import DeclaredCluster


def new_cluster(stage, lan=None):
    """Returns three stopped nodes. They keep at most 1 MiB of the log in memory, because snapshots follow at that interval."""
    return DeclaredCluster(stage, machines=3, lan=lan, snapshot_log=1 << 20)


def fill_caches(cluster):
    """Lets the bounded tables of a running cluster be full within two minutes. With the defaults, they would grow for hours."""
    cluster.line.value(None, "settings", "set", "retention", "2m")
    cluster.line.value(None, "settings", "set", "tenures", "1000")

    # No setting shrinks the 16 MiB of events that a node keeps for watches.
    def fill_event_log(name):
        client = cluster.client(timeout=60, attempt=5, identity=b"admin/admin")
        claim = client.acquire(name, 600)[0]
        for number in range(300):
            client.update(claim, name, b"%4096d" % number)
        client.release(claim, name)

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(fill_event_log, [f"fill/{number}" for number in range(16)]))
