"""Nodes whose network loses packets."""
import shutil

import network
from cluster import Cluster
from proof import Timeout, boot_time, milliseconds, say

LOSS_PERCENT = 20
#: TCP alone doubles its retransmission timeout with every loss, and stalls a link for three seconds and more.
SLOWEST_GRANT = 2.5


def lossy(stage):
    """If a fifth of the packets between nodes is lost, no grant waits for seconds."""
    if not network.is_available() or not shutil.which("nft"):
        say("not checked: this scenario needs nftables, and the right to create a network namespace")
        return
    with network.isolated():
        cluster = Cluster(stage, "lossy")
        cluster.start()
        client = cluster.client(timeout=10.0, attempt=5.0)
        ports = f"{cluster.base + 101}-{cluster.base + 103}"
        rules = "; ".join(f"tcp {side} {ports} numgen random mod 100 < {LOSS_PERCENT} drop" for side in ("sport", "dport"))
        network.configure("nft", f"table ip loss {{ chain input {{ type filter hook input priority 0; {rules}; }}; }}")
        began, times = boot_time(), []
        while boot_time() < began + 8:
            start = boot_time()
            client.acquire(f"lossy/{len(times)}", 60)
            times.append(boot_time() - start)
        network.configure("nft", "delete table ip loss")
        cluster.stop()
    if max(times) > SLOWEST_GRANT:
        raise Timeout(f"a grant took {milliseconds(max(times))}")
    say(f"{len(times)} grants with {LOSS_PERCENT} % packet loss, the slowest in {milliseconds(max(times))}")


lossy.seconds = 60
