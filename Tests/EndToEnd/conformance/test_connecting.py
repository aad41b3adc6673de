"""Rules 19, 20 and 22: the environment, TLS, credentials, nginx, and handshakes."""

import contextlib
import os
import pathlib
import shutil
import socket
import time

import pytest

from harness import errors, network
from harness.access import WRONG, new_credential
from harness.cluster import Cluster
from harness.command_line import Dev
from harness.connections import is_connected, is_readable
from harness.driver import TIMEOUT
from harness.fault_proxy import Fault
from harness.gateway import SecureCluster, start_gateway, start_http
from harness.ports import free_base
from harness.proxy import PREFIX, Proxy
from harness.relay import Relay
from harness.timing import wait_for
from harness.tls import add, create

speaks_http = pytest.mark.not_for("swift", reason="it does not speak HTTP")
#: Far less than the timeout of the drivers below.
AT_ONCE = 5


@pytest.fixture(scope="module")
def secure_cluster(module_stage):
    return SecureCluster(module_stage, nodes=3)


@pytest.fixture
def secure(secure_cluster, lab):
    lab.cluster = secure_cluster
    return secure_cluster


def replace_file(path, text):
    pathlib.Path(f"{path}.new").write_text(text)
    os.replace(f"{path}.new", path)
    return str(path)


def credential_file(lab, secret):
    return replace_file(f"{lab.stage.directory}/credential", secret + "\n")


@pytest.mark.for_run
def test_rule19_endpoints_of_the_command_line_are_enough(lab):
    # Nothing listens at port 9.
    lab.start([], LEASEHOLD_ENDPOINTS=f"127.0.0.1:9,{lab.cluster.endpoints}", LEASEHOLD_TLS="").hold(lab.name).started()


@speaks_http
def test_rule19_urls_take_precedence(lab):
    lab.start([], LEASEHOLD_ENDPOINTS=f"127.0.0.1:9,http://{lab.addresses()[0]}/").hold(lab.name).started()


@pytest.mark.for_run
def test_rule19_mapped_ports_of_a_follower_are_enough(lab):
    # Nothing listens at the client ports that the nodes advertise.
    cluster, base = Cluster(lab.stage, "mapped", http=True), free_base()
    for node in cluster.nodes.values():
        node.start(listen_client=f"127.0.0.1:{base + node.id}")
        node.client_address = f"127.0.0.1:{base + node.id}"
    with contextlib.ExitStack() as stack:
        for node in cluster.nodes.values():
            stack.callback(Relay(f"127.0.0.1:{cluster.base + node.id}", [node.client_address]).close)
        # Only this command needs the advertised ports.
        cluster.init()
    follower = wait_for(
        lambda: [node for node in cluster.running if (node.status() or {}).get("role") == "follower"], 30, "a follower"
    )[0]
    with contextlib.ExitStack() as stack:
        stack.callback(Relay(f"127.0.0.1:{base + 102}", [follower.client_address]).close)
        stack.callback(Relay(f"127.0.0.1:{base + 101}", [follower.http_address]).close)
        call = lab.start([], LEASEHOLD_ENDPOINTS=f"127.0.0.1:{base + 102}:{base + 101}").hold(lab.name, ttl=4)
        call.started().check_held(5)
        call.finish()


@pytest.mark.short
@pytest.mark.parametrize("has_tls", [False, True], ids=["plain", "tls"])
def test_rule19_wrong_ports_are_reported_at_once_unless_one_entry_is_good(lab, secure_cluster, has_tls):
    cluster = secure_cluster if has_tls else lab.cluster
    client, peer, http = (cluster.base + offset for offset in (1, 101, 201))
    wrong = f"127.0.0.1:{http}:{client},127.0.0.1:{peer}:{peer}"
    refused, served = (
        lab.start([], timeout=600, LEASEHOLD_ENDPOINTS=endpoints, LEASEHOLD_TLS=cluster.identity or "")
        for endpoints in (wrong, f"{wrong},127.0.0.1:{client}")
    )
    for call in (refused.send("get", name=lab.name), refused.hold(lab.name, wait="forever"), refused.send("watch", prefix="a")):
        assert "HOST[:PORT[:HTTP_PORT]]" in call.error("usage")["message"]
    served.hold(lab.name).started()


@speaks_http
@pytest.mark.short
@pytest.mark.parametrize("has_tls", [False, True], ids=["plain", "tls"])
def test_rule19_http_port_in_place_of_the_client_port_is_explained(lab, secure_cluster, has_tls):
    cluster, wrong = secure_cluster if has_tls else lab.cluster, f"127.0.0.1:{free_base() + 1}"
    with contextlib.closing(Relay(wrong, [cluster.nodes[1].http_address])):
        driver = lab.start([], timeout=600, LEASEHOLD_ENDPOINTS=wrong, LEASEHOLD_TLS=cluster.identity or "")
        for call in (driver.send("get", name=lab.name), driver.hold(lab.name, wait="forever"), driver.send("watch", prefix="a")):
            message = call.error("usage")["message"]
            assert f"{wrong} is an HTTP port" in message and f"write {'https' if has_tls else 'http'}://{wrong}" in message


@speaks_http
@pytest.mark.short
def test_rule19_node_that_starts_late_is_no_wrong_port(lab):
    node, port = lab.cluster.nodes[1], free_base() + 1
    driver = lab.start([], timeout=600, LEASEHOLD_ENDPOINTS=f"127.0.0.1:{port}")
    hasty = lab.start([], timeout=0.2, LEASEHOLD_ENDPOINTS=f"127.0.0.1:{port}")
    call = driver.send("get", name=lab.name)
    hasty.send("get", name=lab.name).error("unreachable")
    with contextlib.closing(Relay(f"127.0.0.1:{port}", [node.client_address])):
        hasty.send("get", name=lab.name).error("unreachable")
        with contextlib.closing(Relay(f"127.0.0.1:{port + 200}", [node.http_address])):
            call.result()


def test_rule19_default_endpoints_fail_at_once_only_before_the_first_contact(lab, namespace):
    driver, configured = lab.start([], timeout=60), lab.start([], timeout=60, LEASEHOLD_ENDPOINTS="127.0.0.1")
    patient = configured.send("get", name=lab.name)
    assert "leasehold dev" in driver.hold(lab.name).error("unreachable", seconds=AT_ONCE)["message"]
    driver.send("get", name=lab.name).error("unreachable", seconds=1)
    dev = Dev(lab.stage.binary, 3, 7400, lab.stage.directory)
    patient.result()
    driver.send("get", name=lab.name).result()
    dev.stop()
    patient = driver.send("get", name=lab.name)
    time.sleep(5)
    dev = Dev(lab.stage.binary, 3, 7400, lab.stage.directory)
    patient.result()
    dev.stop()


@pytest.mark.short
@pytest.mark.for_run
def test_rule20_certificate_and_credential_identify_a_client(lab, secure):
    identity = add(lab.stage, secure.certificates, "client", lab.name)
    first = lab.start(LEASEHOLD_TLS=identity).hold(lab.name)
    first.started()
    first.finish()
    second = lab.start(
        LEASEHOLD_TLS=secure.trust, LEASEHOLD_CREDENTIAL_FILE=credential_file(lab, new_credential(secure.admin)[1])
    ).hold(lab.name)
    second.started()
    second.finish()
    assert [tenure["identity"] for tenure in secure.admin.value(None, "history", lab.name)] == [
        "client/worker",
        f"client/{lab.name}",
    ]


@pytest.mark.for_run
def test_rule20_holder_keeps_its_lease_when_its_credential_is_replaced(lab, secure):
    old, secret = new_credential(secure.admin)
    driver = lab.start(LEASEHOLD_TLS=secure.trust, LEASEHOLD_CREDENTIAL_FILE=credential_file(lab, secret))
    tenure = driver.hold(lab.name, ttl=4).started()
    credential_file(lab, new_credential(secure.admin)[1])
    secure.admin.value(None, "credential", "revoke", old)
    tenure.check_held(5)


def test_rule20_new_connection_uses_the_replaced_certificate(lab, secure):
    old, new = (add(lab.stage, secure.certificates, "client", f"{lab.name}-{age}") for age in ("old", "new"))
    driver = lab.start(LEASEHOLD_TLS=old)
    driver.send("get", name=lab.name).result()
    for file in ("tls.key", "tls.crt"):
        replace_file(f"{old}/{file}", pathlib.Path(new, file).read_text())
    secure.admin.value(None, "rule", "block", f"client/{lab.name}-old")
    wait_for(lambda: not driver.send("get", name=lab.name).ended().get("error"), 10, "a read with the new certificate", 0.2)


def test_rule20_wrong_credential_is_reported_at_once(lab, secure):
    driver = lab.start(timeout=30, LEASEHOLD_TLS=secure.trust, LEASEHOLD_CREDENTIAL_FILE=credential_file(lab, WRONG))
    for call in (driver.send("get", name=lab.name), driver.hold(lab.name)):
        call.error("unauthenticated", seconds=AT_ONCE)


@speaks_http
def test_rule20_tls_folder_excludes_an_endpoint_without_tls(lab):
    proxy = lab.proxy()
    driver = lab.start(
        [f"http://{address}" for address in proxy.addresses], LEASEHOLD_TLS=f"{create(lab.stage, 'certs')}/admin-ana"
    )
    driver.send("get", name=lab.name).error("usage")
    assert not proxy.requests, "the client has sent plain text"


def test_rule20_credential_is_not_sent_to_another_machine_without_tls(lab, namespace):
    lab.cluster = start_http(lab.stage)
    proxy = lab.proxy(network.ADDRESS)
    driver = lab.start(proxy.addresses, timeout=3, LEASEHOLD_CREDENTIAL_FILE=credential_file(lab, WRONG))
    error = driver.send("get", name=lab.name).ended().get("error")
    assert not any(request.mentions(WRONG) for request in proxy.requests), "the credential was sent without TLS"
    assert error and error["code"] in ("tls_required", "usage"), error


@speaks_http
def test_rule20_client_works_behind_the_nginx_of_the_manual(lab, secure):
    folder = pathlib.Path(add(lab.stage, secure.certificates, "client", lab.name, "--host", "localhost,127.0.0.1"))
    for extension in ("crt", "key"):
        shutil.copy(folder / f"tls.{extension}", folder / f"proxy.{extension}")
    gateway, _ = start_gateway(lab.stage, secure, "--tls", folder, tls=secure.trust)
    nginx = Proxy(lab.stage, "nginx", free_base() + 1, str(folder), changes={"127.0.0.1:7700": gateway})
    variables = {
        "LEASEHOLD_TLS": secure.trust,
        "LEASEHOLD_CREDENTIAL_FILE": credential_file(lab, new_credential(secure.admin)[1]),
    }
    first, second = (lab.start([f"https://{nginx.address}{PREFIX}"], **variables) for _ in range(2))
    name = f"{lab.name}//a/../b"
    watch = second.send("watch", prefix=lab.name)
    time.sleep(1)
    call = first.hold(name, ttl=3)
    tenure = call.started()
    rival = second.hold(name, ttl=3, wait="forever")
    tenure.check_held(4)
    call.send("save", content="through nginx").result()
    call.finish()
    assert rival.started().records == ["through nginx"]
    wait_for(lambda: [change["kind"] for change in watch.changes].count("granted") == 2, 10, "the events behind nginx")


def test_rule22_clients_begin_at_different_nodes(lab):
    proxy = lab.proxy()
    proxy.silence()
    first_nodes = set()
    # Correct clients miss a node with a probability of 10^-8.
    for _ in range(48):
        count, driver = len(proxy.connections), lab.start(proxy.addresses)
        driver.send("get", name=lab.name)
        first_nodes.add(wait_for(lambda: proxy.connections[count:], TIMEOUT, "a connection")[0].node)
        driver.kill()
        if len(first_nodes) == 3:
            return
    raise AssertionError(f"all clients begin at the nodes {first_nodes}")


@speaks_http
def test_rule22_node_without_a_leader_keeps_its_connection(lab):
    driver, proxy = lab.start_behind_proxy(timeout=60)
    no_leader = errors.table()["unreachable"].http_response()
    proxy.rule = lambda request: Fault(answer=no_leader)
    call = driver.send("get", name=lab.name)
    wait_for(lambda: len(proxy.requests) >= 15, TIMEOUT, "five rounds of attempts")
    proxy.heal()
    call.result()
    # Three are enough, unless the machine stalls for a second.
    assert len(proxy.connections) <= 7, f"{len(proxy.connections)} connections for {len(proxy.requests)} attempts"


@speaks_http
def test_rule22_connections_of_the_survey_are_closed(lab):
    driver, proxy = lab.start_behind_proxy()
    for number in range(3):
        driver.hold(f"{lab.name}/{number}").started()
    assert len({connection.node for connection in proxy.connections}) >= 2, "the survey has not asked most nodes"
    wait_for(lambda: sum(is_connected(driver.process, address) for address in proxy.addresses) == 1, 5, "the end of the survey")


@speaks_http
def test_rule22_abandoned_handshakes_are_closed(lab, secure):
    with contextlib.ExitStack() as stack:
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(3)]
        addresses = [f"127.0.0.1:{listener.getsockname()[1]}" for listener in listeners]
        driver = lab.start(addresses, timeout=1, LEASEHOLD_TLS=secure.trust)
        driver.send("get", name=lab.name).error("unreachable")
        assert any(map(is_readable, listeners)), "the client has not connected"
        wait_for(lambda: not any(is_connected(driver.process, address) for address in addresses), 5, "the end of the handshakes")
