"""The problems that `leasehold status` and the metrics report."""

from harness.command_line import CommandLine
from harness.gateway import Caller, metrics_of
from harness.timing import Timeout, wait_for


def await_status(cluster, accepts, what, line=None):
    """Returns the first status that a function accepts. `line` replaces the command line of an administrator."""
    line, seen = line or CommandLine(cluster.binary, cluster.endpoints, LEASEHOLD_TLS=cluster.identity or ""), []

    def find():
        seen[:] = [line.value(None, "status")]
        return accepts(seen[0]) and seen[0]

    try:
        return wait_for(find, 40, what, interval=0.2)
    except Timeout as timeout:
        raise Timeout(f"{timeout}; the problems are {seen[0]['problems']}") from None


def await_problem(node, code, words="", line=None, alone=False):
    """Waits until a node has a problem with these words in its cause. With `alone`, there must be no other problem."""

    def has_problem(status):
        matches = [(one["node"], one["code"]) == (node.id, code) and words in one["cause"] for one in status["problems"]]
        return matches == [True] if alone else any(matches)

    return await_status(node.cluster, has_problem, f"{code} of node {node.id} with {words!r}", line)


def await_health(cluster, line=None):
    """Waits until there is no problem, and the cluster tolerates as many failures as its size allows."""

    def is_healthy(status):
        return not status["problems"] and status["failures_tolerated"] == (status["voters"] - 1) // 2

    return await_status(cluster, is_healthy, "a healthy cluster", line)


def await_metric(node, code):
    """Waits until the metrics of a node count a kind of problem. Returns all of them."""
    caller, name = Caller(node.http_address, tls=node.cluster.identity), f'leasehold_problems{{code="{code}"}}'
    return wait_for(lambda: (page := metrics_of(caller)).get(name) and page, 30, name, interval=0.2)
