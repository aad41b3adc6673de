"""Host names with addresses of either family, or without any."""

import os

import pytest

from harness import processes
from harness.gateway import API, Caller, reachable, start_http
from harness.network import Names, configure
from harness.timing import wait_for
from harness.tls import create

NODES = "n1.example,n2.example,n3.example"


@pytest.mark.nightly
@pytest.mark.parametrize("network", ["ipv6", "ipv6_dropped", "ipv4_dropped", "ipv6_disabled"])
def test_default_flags_serve_both_families(stage, lan, network):
    machines = {number: lan.add() for number in (1, 2, 3)}
    prefixes = ["fd00::"] if network == "ipv6" else ["fd00::", "10.0.0."]
    names = Names(stage.directory, *(f"{prefix}{number} n{number}.example" for prefix in prefixes for number in machines))
    certificates = create(stage, "certs", "--nodes", NODES)
    environment = os.environ | {"LEASEHOLD_TLS": f"{certificates}/admin-ana", "LEASEHOLD_ENDPOINTS": NODES}
    lan.local.configure("ip", "address", "add", "fd00::254/64", "dev", "lan", "nodad")
    for number, machine in machines.items():
        machine.configure("ip", "address", "add", f"fd00::{number}/64", "dev", "lan", "nodad")
        if network.endswith("dropped"):
            rule = f"iif lan meta nfproto {network[:4]} meta l4proto tcp drop"
            machine.configure("nft", f"table inet family {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}")
        elif network.endswith("disabled"):
            machine.configure("sh", "-c", "echo 1 >/proc/sys/net/ipv6/conf/all/disable_ipv6")
        name = f"n{number}.example"
        flags = [
            "--nodes",
            NODES,
            "--node-name",
            name,
            "--data",
            f"{stage.directory}/{name}",
            "--tls",
            f"{certificates}/node-{name}",
        ]
        processes.start([*machine.prefix, *names.prefix, stage.binary, "serve", *flags])

    def succeeds(*words, machine=lan.local):
        return processes.run([*machine.prefix, *names.prefix, stage.binary, *words], 60, env=environment)[0] == 0

    assert succeeds("init")
    for number, machine in machines.items():
        wait_for(lambda: succeeds("node", "health", f"n{number}.example", "--ready"), 30, "a ready node", 0.2)
        wait_for(lambda: succeeds("node", "health", machine=machine), 30, "the probe at 127.0.0.1", 0.2)
    assert succeeds("acquire", "a", "--ttl", "15s")
    wait_for(lambda: succeeds("status", "--check"), 30, "a good status", 0.2)


@pytest.mark.parametrize("words", ["get a --endpoints", "status --endpoints", "node health"])
def test_command_says_that_a_name_does_not_resolve(stage, namespace, words):
    command = [*Names(stage.directory).prefix, stage.binary, *words.split(), "node.example", "--timeout", "1s"]
    status, _, error = processes.run(command, 30)
    assert status == 69 and "does not resolve" in error, error


@pytest.mark.nightly
def test_gateway_names_a_missing_address_and_keeps_a_known_one(stage, namespace):
    cluster, names, address = start_http(stage), Names(stage.directory), "127.0.0.1:7700"
    endpoint = cluster.endpoints.replace("127.0.0.1", "node.example")
    processes.start([*names.prefix, stage.binary, "gateway", "--endpoints", endpoint, "--listen-http", address])
    wait_for(lambda: reachable(address), 10, "the gateway")
    assert "node.example does not resolve" in Caller(address).get(f"{API}lease/a", 503)["message"]
    names.set("127.0.0.1 node.example")
    Caller(address).get(f"{API}lease/a")
    with names.outage(is_silent=True):
        cluster.stop()
        cluster.start()
        Caller(address).get(f"{API}lease/a")


@pytest.mark.parametrize("second", ["drop", "reject with tcp reset"])
def test_slow_first_address_wins_if_the_second_one_fails(stage, namespace, second):
    cluster, names = start_http(stage), Names(stage.directory, "::1 node.example", "127.0.0.1 node.example")
    cluster.stop()
    cluster.start(listen_client=cluster.endpoints.replace("127.0.0.1", "[::]"), insecure=True)
    # The kernel repeats a lost SYN after a second.
    rules = f"ip6 daddr ::1 tcp flags == syn numgen inc mod 2 == 0 drop; ip daddr 127.0.0.1 tcp flags == syn {second}"
    configure("nft", f"table inet slow {{ chain input {{ type filter hook input priority 0; {rules}; }}; }}")
    address = cluster.endpoints.replace("127.0.0.1", "node.example")
    status, _, error = processes.run([*names.prefix, stage.binary, "node", "health", address, "--timeout", "10s"], 30)
    assert status == 0, error
