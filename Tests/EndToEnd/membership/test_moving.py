"""Names that move to other IP addresses, and nodes behind a port mapping."""

import contextlib
import pathlib

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import paused
from harness.members import addresses
from harness.relay import Relay


def with_hosts_file(hosts):
    """The command that runs a program with this file as /etc/hosts."""
    prefix = ["unshare", "--mount", "sh", "-c", f'mount --bind {hosts} /etc/hosts && exec "$@"', "sh"]
    if processes.run([*prefix, "true"], 10)[0] != 0:
        pytest.skip("needs a mount namespace")
    return prefix


@pytest.mark.parametrize("moving", [[1], [1, 2, 3]], ids=["one", "all"])
def test_names_move_to_other_addresses(stage, moving):
    cluster, hosts = Cluster(stage, "moving"), pathlib.Path(stage.directory, "hosts")
    hosts.touch()
    with_hosts = with_hosts_file(hosts)
    names = {node: f"n{node.id}.example:{cluster.base + node.id}" for node in cluster.nodes.values()}

    def start_at(host, nodes):
        for node in nodes:
            node.client_address = node.client_address.replace(node.host, host)
            node.peer_address, node.host = node.peer_address.replace(node.host, host), host
        hosts.write_text("".join(f"{node.host} n{node.id}.example\n" for node in names))
        for node in nodes:
            listen = {"listen_client": node.client_address, "listen_peer": node.peer_address}
            node.start(with_hosts, nodes=",".join(names.values()), node_name=names[node], **listen)

    start_at("127.0.0.2", names)
    assert processes.run([*with_hosts, stage.binary, "init", "--endpoints", cluster.endpoints], 60)[0] == 0
    line = CommandLine(stage.binary, cluster.endpoints)
    claim, members = line.value(None, "acquire", "stays", "--ttl", "1h")["claim"], addresses(line)
    cluster.agree()
    for number in moving:
        cluster.nodes[number].kill()
    start_at("127.0.0.3", [cluster.nodes[number] for number in moving])
    cluster.ready()
    line = CommandLine(stage.binary, cluster.nodes[1].client_address)
    line.value(None, "renew", "stays", "--claim", claim)
    cluster.agree()
    assert addresses(line) == members


def test_nodes_listen_behind_a_port_mapping(stage):
    cluster = Cluster(stage, "mapped")
    with contextlib.ExitStack() as relays:
        for node in cluster.nodes.values():
            client, peer = (f"127.0.0.1:{cluster.base + offset + node.id}" for offset in (4, 104))
            node.start(listen_client=client, listen_peer=peer)
            for outer, inner in ((node.client_address, client), (node.peer_address, peer)):
                relays.enter_context(contextlib.closing(Relay(outer, [inner])))
        cluster.init()
        line = CommandLine(stage.binary, cluster.endpoints)
        line.value(None, "acquire", "mapped")
        cluster.agree()
        assert addresses(line) == {node.id: (node.peer_address, node.client_address) for node in cluster.nodes.values()}


def test_init_refuses_several_nodes_at_one_name(stage):
    """A name with the addresses of all machines, like that of a headless service, is given as the only node."""
    cluster, hosts = Cluster(stage, "shared"), pathlib.Path(stage.directory, "hosts")
    hosts.write_text("".join(f"127.0.0.{number + 1} all.example\n" for number in cluster.nodes))
    with_hosts = with_hosts_file(hosts)
    name = f"all.example:{cluster.base + 1}"
    for node in cluster.nodes.values():
        host = f"127.0.0.{node.id + 1}"
        listen = {"listen_client": f"{host}:{cluster.base + 1}", "listen_peer": f"{host}:{cluster.base + 101}"}
        node.start(with_hosts, nodes=name, node_name=name, **listen)
        node.await_log(" serving ")
    status, _, error = processes.run([*with_hosts, stage.binary, "init", "--endpoints", name], 60)
    assert status == 78 and "several nodes call themselves all.example" in error


def test_init_and_status_reach_a_cluster_through_each_address_of_its_name(stage):
    cluster, hosts = Cluster(stage, "named", same_ports=True), pathlib.Path(stage.directory, "hosts")
    hosts.write_text("".join(f"{node.host} all.example\n" for node in cluster.nodes.values()))
    with_hosts = with_hosts_file(hosts)
    for node in cluster.nodes.values():
        node.start()

    def run(command):
        status, output, error = processes.run(
            [*with_hosts, stage.binary, command, "--endpoints", f"all.example:{cluster.base + 1}"], 60
        )
        assert status == 0, error
        return output + error

    assert "initialized cluster" in run("init")
    cluster.ready()
    # The resolver keeps the order of the file.
    with paused(cluster.nodes[1].process):
        assert "already exists" in run("init")
        run("status")
