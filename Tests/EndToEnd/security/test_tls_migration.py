"""The migration of a running cluster from plaintext to TLS."""

import signal

from harness import history
from harness.access import set_rules, write_rules
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import Caller, start_gateway
from harness.timing import wait_for
from harness.tls import add, create
from harness.workload import verify


def test_migration_to_tls_loses_no_lease_and_no_acknowledged_write(namespace, stage):
    """Takes the steps of the guide node by node and under load. From the first step on, the nodes listen beyond loopback."""
    folder = create(stage, "certs")
    identity = f"{folder}/admin-ana"
    cluster = Cluster(stage, "migrated")
    cluster.start()
    plain, line = (CommandLine(stage.binary, cluster.endpoints, LEASEHOLD_TLS=tls) for tls in ("", identity))

    def start_writers(label, **options):
        started = [history.Writer(cluster, f"{label}-{number}", **options) for number in range(2)]
        for writer in started:
            writer.start()
        return started

    def finish(writers):
        for writer in writers:
            writer.finish()
            writer.client.close()

    def restart(writers, **flags):
        for node in cluster.nodes.values():
            node.process.send_signal(signal.SIGTERM)
            assert node.exit_within(20) == 0, f"exit status of node {node.id}"
            node.start(listen_client=node.client_address.replace("127.0.0.1", "0.0.0.0"), **flags)
            cluster.ready()
            goals = [writer.operations + 20 for writer in writers]
            wait_for(
                lambda: all(writer.failure or writer.operations >= goal for writer, goal in zip(writers, goals)),
                20,
                f"writes after the restart of node {node.id}",
            )

    def column(command_line, key):
        cluster.ready()
        return [node[key] for node in command_line.value(None, "status")["nodes"]]

    claim = plain.value(None, "acquire", "old", "--ttl", "1h")["claim"]
    gateway, gateway_process = start_gateway(stage, cluster)
    http_claim = Caller(gateway).post("acquire", name="http", ttl="1h")["claim"]
    old = start_writers("plain")
    restart(old, insecure=True)
    assert column(plain, "protection") == ["unprotected"] * 3, "protection after step 1"
    line.failure(78, "tls_not_enabled", "get", "secure")

    own = {"tls": f"{folder}/node-{{host}}"}
    restart(old, **own, plaintext="accept")
    line.value(None, "acquire", "secure", "--ttl", "1h")
    assert column(line, "protection") == ["migration"] * 3, "protection after step 2"
    # A writer has no connection while it looks for the leader.
    wait_for(lambda: any(column(line, "plaintext_connections")), 10, "a connection without TLS in the status")

    losses = ["holder_count", "holders"]
    line.failure(69, "force_required", "rule", "add", "client/worker", "hold", "jobs/", keys=losses)
    line.value(None, "rule", "add", "*", "manage")
    line.value(None, "rule", "add", "client/worker", "hold", "jobs/")
    plain.value(None, "renew", "old", "--claim", claim)
    Caller(gateway).post("renew", name="http", claim=http_claim)
    gateway_process.terminate()
    worker = CommandLine(stage.binary, cluster.endpoints, LEASEHOLD_TLS=add(stage, folder, "client", "worker"))
    claim = worker.value(None, "acquire", "jobs/new", "--ttl", "1h")["claim"]

    finish(old)
    cluster.identity = identity
    new = start_writers("secure", identity=b"admin/ana")
    wait_for(lambda: column(line, "plaintext_connections") == [0, 0, 0], 10, "the end of all connections without TLS")

    restart(new, **own)
    finish(new)
    verify(cluster, old + new)
    assert column(line, "protection") == ["tls"] * 3, "protection after step 5"
    assert len(line.value(None, "get", "secure")["holders"]) == 1, "number of holders after the migration"
    plain.failure(78, "tls_required", "get", "secure")

    rules = "client/worker hold jobs/\n"
    line.failure(69, "force_required", "rule", "set", write_rules(stage, rules), keys=losses)
    # The clients without TLS have stopped, and left their leases behind.
    set_rules(stage, line, rules, "--force")
    worker.value(None, "renew", "jobs/new", "--claim", claim)
    worker.failure(77, "denied", "acquire", "other")
