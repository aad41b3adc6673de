"""An upgrade to a program with a higher level, its rollback, and the raise of the level."""

import signal

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.processes import next_level_program
from harness.timing import wait_for


def stop(node):
    node.process.send_signal(signal.SIGTERM)
    assert node.exit_within(20) == 0, f"exit status of node {node.id}"


def restart(cluster, node, program):
    if node.is_running:
        stop(node)
    cluster.binary = program
    node.start()
    cluster.ready()


def raise_level(line, expected, words):
    """Runs the command until it has this exit status and output. It may take a busy node for a silent one."""

    def has_result():
        status, output, error = line.run("node", "raise-level", "-o", "json")
        return status == expected and words in output + error

    wait_for(has_result, 30, f"exit status {expected} with {words!r}")


def test_upgrade_can_be_rolled_back_until_the_level_is_raised(stage):
    cluster = Cluster(stage, "upgrade")
    cluster.start()
    old, new = stage.binary, next_level_program(stage.binary, cluster.directory)
    line, last = CommandLine(new, cluster.endpoints), cluster.nodes[3]
    held = line.value(None, "acquire", "jobs/kept", "--ttl", "1h")
    assert line.value(["level", "previous_level"], "node", "raise-level") == {"level": 3, "previous_level": 3}

    for node in cluster.nodes.values():
        restart(cluster, node, new)
    # A busy node may miss the short time that `status` gives it.
    status = wait_for(lambda: (found := line.value(None, "status"))["level_available"] and found, 30, "the reminder")
    assert status["level_available"] == 4
    version = line.value(None, "version")["version"]
    described = {(node["version"], node["build_commit"], node["level"]) for node in status["nodes"]}
    assert described == {(version, "test+next-level", 3)}
    wait_for(lambda: "run leasehold node raise-level" in line.table("status"), 30, "the reminder in the table")

    restart(cluster, last, old)
    raise_level(line, 64, "upgrade node 3 first")
    stop(last)
    cluster.ready()
    raise_level(line, 64, "node 3 is not connected to the leader")

    restart(cluster, last, new)
    assert line.value(None, "settings", "list")["level"] == 3
    raise_level(line, 0, '"level": 4')
    assert line.value(None, "settings", "list")["level"] == 4
    line.value(None, "backup", "save", f"{cluster.directory}/backup")

    stop(last)
    cluster.binary = old
    last.start()
    assert last.exit_within(30) == 64, "exit status of the older program"
    restart(cluster, last, new)
    assert [holder["token"] for holder in line.value(None, "get", "jobs/kept")["holders"]] == [held["token"]]
    cluster.agree()
    cluster.stop()
