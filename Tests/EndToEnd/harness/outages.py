"""Faults that last, for the tests in `outages` and for the comparison with other lock services.

In each outage, two healthy nodes reach each other and the clients, so a lock service could go on.
"""

import signal
import time

#: The faults of each outage. L is the leader, F and G are the followers, and C are the clients.
#: `cut:L:FG` loses all packets between L and F or G, and `deafen:L` those that L receives.
OUTAGES = {
    "Leader killed": "kill:L",
    "Leader frozen": "freeze:L",
    "Leader unplugged": "unplug:L",
    "Leader receives nothing": "deafen:L",
    "Leader's disk hangs": "hang:L",
    "Leader cut from the nodes": "cut:L:FG",
    "Leader cut from the clients": "cut:L:C",
    "Leader cut from one follower": "cut:L:F",
    "Follower frozen": "freeze:F",
    "Follower's disk hangs": "hang:F",
    "Follower cut from the nodes": "cut:F:LG",
    "Follower unplugged": "unplug:F",
    "Leader's disk hangs, one link cut": "hang:L cut:L:F",
    "Leader's disk slow, one link cut": "slow:L cut:L:F",
    "Leader's disk hangs, cut from the clients": "hang:L cut:L:C",
    "Leader cut from one follower and the clients": "cut:L:FC",
    "Follower's disk hangs, cut from the leader": "hang:F cut:F:L",
    "Leader killed, restarts with a hung disk": "kill:L restart:L hang:L",
}
#: The delay of each sync. A hung disk outlasts every test.
SYNC_SECONDS = {"slow": 3, "hang": 3600}


def inject(fault, cluster, lan, roles):
    """Begins one fault. `roles` has the IDs of the three nodes, with the leader first.

    The cluster has `machines` and `processes` by ID, `disks`, and the methods `kill` and `start`, which take an ID.
    """
    nodes = dict(zip("LFG", roles))
    machines = {letter: cluster.machines[node] for letter, node in nodes.items()} | {"C": lan.local}
    match fault.split(":"):
        case "kill", target:
            cluster.kill(nodes[target])
        case "restart", target:
            cluster.start(nodes[target])
            time.sleep(0.3)
        case "freeze", target:
            cluster.processes[nodes[target]].send_signal(signal.SIGSTOP)
        case "deafen", target:
            lan.drop(lan.machines, [machines[target]])
        case "unplug", target:
            lan.unplug(machines[target])
        case "cut", target, others:
            lan.separate([machines[letter] for letter in others], [machines[target]])
        case kind, target:
            cluster.disks.set_delay([nodes[target]], SYNC_SECONDS[kind])


def heal(cluster, lan):
    lan.heal()
    cluster.disks.set_delay(cluster.machines, 0)
    for process in cluster.processes.values():
        process.send_signal(signal.SIGCONT)
