"""Wrong ports, the default endpoints, and which variables apply to which program."""

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, SecureCluster, start_gateway, start_http
from harness.ports import free_base
from harness.timing import boot_time

#: One command for each way to connect. A command that waits for its timeout fails the test.
COMMANDS = [
    "get a --timeout 1h",
    "status --timeout 1h",
    "watch a --timeout 1h",
    "init --timeout 1h",
    "backup save - --timeout 1h",
    "service register a --value v --timeout 1h",
    "run a --wait forever -- true",
    "run a --partitions 2 --timeout 1h -- true",
]
#: Variables of `run`, of other programs, and of a Kubernetes Service with the name of the program.
STRAY = dict.fromkeys(
    [f"LEASE_{name}" for name in ("ID", "NAME", "HELD", "TLS", "CONFIG", "ENDPOINTS", "INSECURE")]
    + [f"LEASEHOLD_{name}" for name in ("PORT", "SERVICE_HOST", "SERVICE_PORT", "PORT_7401_TCP", "SERVE_PORT")],
    "tcp://10.0.0.1:7401",
)


@pytest.fixture(scope="module")
def plain(module_stage):
    return start_http(module_stage)


@pytest.fixture(scope="module")
def secure(module_stage):
    return SecureCluster(module_stage)


@pytest.mark.parametrize("kind", ["plain", "secure"])
@pytest.mark.parametrize("port", ["http_address", "peer_address"])
def test_wrong_port_is_reported_at_once_unless_one_entry_is_good(request, kind, port):
    cluster = request.getfixturevalue(kind)
    wrong, tls = getattr(cluster.nodes[1], port), cluster.identity or ""
    for command in [*COMMANDS, f"node health {wrong} --timeout 1h"]:
        status, _, error = CommandLine(cluster.binary, wrong, LEASEHOLD_TLS=tls).run(*command.split())
        assert status == 64 and f"{wrong}: wrong port; give the client port" in error, f"{command}: {error}"
    for command in ("list", "status"):
        CommandLine(cluster.binary, f"{wrong},{cluster.endpoints}", LEASEHOLD_TLS=tls).value(None, *command.split())


def test_gateway_refuses_to_start_with_a_wrong_port(plain):
    flags = ["--endpoints", plain.nodes[1].http_address, "--listen-http", f"127.0.0.1:{free_base() + 1}"]
    assert "wrong port" in CommandLine(plain.binary, "").failure(64, "usage", "gateway", *flags)["message"]


def test_list_of_urls_is_explained(binary):
    assert "a URL is only for" in CommandLine(binary, "http://127.0.0.1:7601").failure(64, "usage", "get", "a")["message"]


def test_nested_runs_pass_on_http_ports_and_urls(plain):
    endpoints = f"{plain.endpoints}:8080,https://example.com/locks"
    inner = [plain.binary, "run", "inner", "--", "printenv", "LEASEHOLD_ENDPOINTS"]
    assert CommandLine(plain.binary, "").run("run", "outer", "--endpoints", endpoints, "--", *inner)[:2] == (0, endpoints + "\n")


@pytest.mark.nightly
@pytest.mark.alone
def test_only_the_default_endpoints_fail_within_a_second(binary, namespace):
    # Standbys keep waiting: see test_standbys.py.
    single = [command for command in COMMANDS if not command.startswith(("run", "service"))]
    for command in [*single, "run a -- true", "bench read", "node health"]:
        began = boot_time()
        status, _, error = CommandLine(binary, "").run(*command.split())
        assert status == 69 and error.count("leasehold dev") == 1 and boot_time() - began < 1, f"{command}: {error}"
    began = boot_time()
    assert CommandLine(binary, "127.0.0.1,127.0.0.1:7402,127.0.0.1:7403").run("get", "a", "--timeout", "2s")[0] == 69
    assert boot_time() - began >= 2


def test_servers_ignore_the_variables_of_others(stage, monkeypatch):
    cluster = Cluster(stage, "unmoved", nodes=1)
    others = STRAY | {f"LEASEHOLD_{name}": "/nowhere" for name in ("TLS", "ENDPOINTS", "CREDENTIAL_FILE", "CONFIG")}
    cluster.variables = cluster.variables | others
    cluster.start()
    for name, value in others.items():
        monkeypatch.setenv(name, value)
    assert Caller(start_gateway(stage, cluster)[0]).get(API + "cluster")["cluster"]


@pytest.mark.parametrize("command", ["list", "status", "init", "run a -- true"])
def test_clients_ignore_the_variables_of_others(secure, command):
    others = STRAY | {f"LEASEHOLD_SERVE_{name}": "/nowhere" for name in ("TLS", "ENDPOINTS", "NODES", "CONFIG", "OPENSSL")}
    status, _, error = CommandLine(secure.binary, secure.endpoints, LEASEHOLD_TLS=secure.identity, **others).run(*command.split())
    assert status == 0, error
