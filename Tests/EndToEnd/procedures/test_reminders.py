"""A command that is part of a procedure names the steps that it cannot take itself."""

from harness.command_line import CommandLine
from harness.tls import create


def test_certificate_commands_name_the_next_steps(stage):
    line = CommandLine(stage.binary, "")
    certs = create(stage, "certs")
    assert "targets of Prometheus" in line.table("cert", "node", certs, "d.example")
    assert "Prometheus" not in line.table("cert", "client", certs, "worker")
    assert "ca.crt to clients with credentials, Prometheus" in line.table("cert", "add-ca", certs)
    renewed = line.table("cert", "renew", certs)
    assert "including those of clients" in renewed
    assert "drop-old-ca" in renewed
    assert "ca.crt to clients with credentials, Prometheus" in line.table("cert", "drop-old-ca", certs)


def test_changes_of_nodes_name_prometheus_and_clients(cluster, line):
    reminder = "the targets of Prometheus and the endpoints of clients"
    cluster.declare(1, 2)
    cluster.nodes[1].await_log(reminder)
    assert reminder in line.table("node", "remove", "3")
