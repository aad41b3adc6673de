"""What a soak must show, beside `check_exclusion`. Times are seconds."""

import itertools
import statistics

from harness.timing import percentile
from soak.clients import TTL
from soak.faults import STEADY_NODE

#: The guaranteed 10 s for a waiting client, after one failed attempt to release.
MAX_HANDOVER = 10 + 4
#: A turn of every client, and the delay of a fault, fit into this time.
MAX_IDLE = 90


def check_token_order(tenures):
    latest = {}
    for tenure in sorted(tenures, key=lambda tenure: tenure.started_at):
        name = tenure.names[0]
        assert tenure.token > latest.get(name, 0), f"token {tenure.token} of {name} follows {latest.get(name)}"
        latest[name] = tenure.token


def check_no_loss(client, calls, endless_calls):
    """Checks the calls of a steady client before it stops. Only a partition that moves may interrupt its work."""
    for call in calls:
        for tenure in call.tenures:
            if event := tenure.interruption:
                assert call.command["op"] == "partitions" and not event.get("reason"), f"{client} has lost a lease: {event}"
        if call.done:
            assert not call.done.get("error") and call not in endless_calls, f"{call} of {client} has ended: {call.done}"


def handovers(tenures):
    """Yields each tenure of one lease, with the time from its last step to the start of the next."""
    for earlier, later in itertools.pairwise(sorted(tenures, key=lambda tenure: tenure.token)):
        yield earlier, later.started_at - max(earlier.started_at, earlier.valid_at)


def check_handovers(tenures, victims):
    for tenure, seconds in handovers(tenures):
        limit = MAX_HANDOVER + (TTL if tenure in victims else 0)
        assert seconds <= limit, f"the handover after token {tenure.token} took {seconds:.1f} s"


def check_progress(what, times, began, ended):
    for earlier, later in itertools.pairwise(sorted([began, *times, ended])):
        assert later - earlier <= MAX_IDLE, f"no {what} for {later - earlier:.0f} s after second {earlier - began:.0f}"


def levels(samples, resource, process):
    """The high level of the first third of the samples, and the median of the last third.

    A leak raises the second above the first. The cycles of snapshots and garbage collection do not.
    """
    third = len(samples) // 3
    # A restarted node fills its event log again, up to the level of the steady node.
    reference = f"node {STEADY_NODE}" if resource == "memory" and process.startswith("node ") else process
    first = [sample[resource][reference] for sample in samples[:third]]
    # During a fault, the nodes have many more connections. That level would hide a leak.
    before = percentile(first, 0.5 if process == "all nodes" else 0.9)
    return before, statistics.median(sample[resource][process] for sample in samples[-third:])


def tolerance(resource, process):
    """The growth that is no leak. Memory and disk are in MiB."""
    match resource, process.split():
        case "memory", ["node", _]:
            # The first catch-ups, as follower or leader, add up to 3 MiB each: buffers grow, and malloc keeps freed memory.
            return 12
        case "memory", ["typescript"]:
            # V8 grows by that much while its live heap stays the same.
            return 8
        case "descriptors", ["all", "nodes"]:
            # Each gateway opens two connections to each node when it first needs them. Both ends count. One pair always exists.
            return (3 * 3 - 1) * 2 * 2
    return {"memory": 4, "descriptors": 4, "disk": 1}[resource]


def check_no_growth(samples, resource, process):
    before, after = levels(samples, resource, process)
    assert after <= before + tolerance(resource, process), f"growth of the {resource} of {process} from {before:g} to {after:g}"
