"""Rules 9, 20 and 24: after a first mistake or in an outage, every client names the cause in the same words."""

import contextlib
import datetime
import itertools
import json
import os
import pathlib
import signal
import socket
import socketserver
import ssl
import subprocess
import threading
import time
import typing

import pytest

from harness import network, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.driver import TIMEOUT
from harness.fault_proxy import response
from harness.gateway import API, Caller, SecureCluster, start_http
from harness.paths import TOP
from harness.ports import free_base
from harness.relay import Relay
from harness.stand_ins import answering, as_later_version, closed_port, dropping_port
from harness.timing import wait_for
from harness.tls import add, create, sign


class Row(typing.NamedTuple):
    situation: str
    code: str
    #: The message contains each, in any case. It also names the subjects of the situation's `Setting`.
    words: list
    forbidden_words: list = []


CAUSES = [
    Row("no init", "not_ready", ["leasehold init"]),
    Row("no majority", "no_quorum", ["majority"]),
    Row("no majority at the default endpoints", "no_quorum", ["majority"], ["leasehold dev"]),
    Row("nothing listens", "unreachable", ["connection refused"]),
    Row("nothing listens at the default endpoints", "unreachable", ["connection refused", "leasehold dev"]),
    Row("packets dropped", "unreachable", ["no answer", "firewall", "leasehold status"], ["refused"]),
    Row("the nodes need TLS", "tls_required", ["LEASEHOLD_TLS"], ["https://"]),
    Row("the nodes have no TLS", "tls_not_enabled", ["do not use TLS", "LEASEHOLD_TLS"]),
    Row("a wrong CA", "untrusted_node", ["ca.crt"]),
    Row("an expired client certificate", "unauthenticated", ["expired"]),
    Row("a missing right", "denied", ["leasehold rule add"]),
    Row("a wrong port", "usage", ["HOST[:PORT[:HTTP_PORT]]"]),
    Row("another version", "not_supported", ["version", "upgrade"]),
    Row("endpoints of two clusters", "wrong_cluster", ["different clusters"]),
    Row("a full state", "state_full", ["state-bytes"]),
    Row("a mistyped variable", "usage", ["LEASEHOLD_ENDPOINTS"]),
    Row("held, no wait", "held", ["wait"]),
]
#: Each of these has one endpoint that refuses connections, and one that drops packets.
MIXTURES = [
    Row("only dead endpoints", "unreachable", ["connection refused"]),
    Row("dead endpoints and no majority", "no_quorum", ["majority"]),
    Row("dead endpoints and no init", "not_ready", ["leasehold init"]),
    Row("dead endpoints and a node that needs TLS", "unreachable", ["LEASEHOLD_TLS"]),
    Row("dead endpoints and another version", "unreachable", ["version", "upgrade"]),
]
#: Calls with these codes use up their timeout, so they run together.
OUTAGES, OUTAGE_TIMEOUT = ("unreachable", "not_ready", "no_quorum"), 4
#: Calls with these codes must not wait for their timeout.
MISTAKES, AT_ONCE = ("usage", "tls_required", "tls_not_enabled", "untrusted_node", "unauthenticated"), 5
#: The lease of all rows. Its name is longer than those that fill the state.
NAME = "first-mistake"
#: The most seconds until a node knows that it has no majority.
OUTAGE_DELAY = 4


class Setting(typing.NamedTuple):
    """How a client gets into a situation."""

    variables: dict
    #: The message names each subject, in one of its spellings.
    subjects: list = []
    prefix: list = []


def at(*entries, subjects=(), tls=""):
    return Setting({"LEASEHOLD_ENDPOINTS": ",".join(entries), "LEASEHOLD_TLS": tls}, subjects)


def one_port(address):
    """The endpoint with which clients of both protocols connect to this address."""
    return f"{address}:{address.split(':')[1]}"


def spellings(*nodes):
    return [address for node in nodes for address in (node.client_address, node.http_address)]


def start_minority(stage, name, **options):
    cluster = Cluster(stage, name, http=True, **options)
    leader = cluster.start()
    leader.kill()
    cluster.running[0].kill()
    return cluster


def start_full(stage):
    cluster = start_http(stage)
    CommandLine(cluster.binary, cluster.endpoints).value(None, "settings", "set", "state-bytes", "20000")
    caller = Caller(cluster.nodes[1].http_address)
    for number in itertools.count():
        status, answer = caller.ask("POST", API + "acquire", {"name": str(number), "ttl": "1h", "holder": "a"})
        if status != 200:
            assert answer["error"] == "state_full", answer
            return cluster


def signed_identity(stage, secure, name, days_ago, hours_left):
    """Returns the folder of a client whose certificate has this period of validity."""
    identity, now = add(stage, secure.certificates, "client", name), datetime.datetime.now(datetime.timezone.utc)
    period = now - datetime.timedelta(days=days_ago), now + datetime.timedelta(hours=hours_left)
    sign(secure.certificates, identity, f"leasehold:client/{name}", *(f"{date:%Y%m%d%H%M%SZ}" for date in period))
    return identity


def default_settings(stage):
    """The situations at the default endpoints. Each has a network namespace, and none exists without that right."""
    if not network.is_available():
        return {}

    def entering(process):
        return ["nsenter", f"--net=/proc/{process.pid}/ns/net"]

    with network.isolated():
        minority = start_minority(stage, "default", base=7400)
    with network.isolated():
        keeper = processes.start(["sleep", "infinity"])
    return {
        "no majority at the default endpoints": Setting({}, [], entering(minority.running[0].process)),
        "nothing listens at the default endpoints": Setting({}, [spellings(*minority.nodes.values())], entering(keeper)),
    }


@pytest.fixture(scope="module")
def secure(module_stage):
    return SecureCluster(module_stage, rule="client/worker hold")


@pytest.fixture(scope="module")
def settings(module_stage, shared_cluster, secure):
    """The setting of each situation."""
    stage, plain = module_stage, shared_cluster
    defaults, minority = default_settings(stage), start_minority(stage, "minority")
    known_at = time.monotonic() + OUTAGE_DELAY
    uninitialized = Cluster(stage, "uninitialized", http=True)
    for node in uninitialized.nodes.values():
        node.start()
    full, foreign = start_full(stage), f"{create(stage, 'foreign')}/admin-ana"
    Caller(plain.nodes[1].http_address).post("acquire", name=NAME, ttl="1h")
    pair = plain.nodes[1], full.nodes[1]
    with closed_port() as closed, dropping_port() as dropping, answering("127.0.0.1:0", as_later_version) as later:
        dead = one_port(closed), one_port(dropping)
        found = defaults | {
            "no init": at(uninitialized.endpoints),
            "no majority": at(minority.endpoints),
            "nothing listens": at(one_port(closed), subjects=[[closed]]),
            "packets dropped": at(one_port(dropping), subjects=[[dropping]]),
            "the nodes need TLS": at(secure.endpoints),
            "the nodes have no TLS": at(plain.endpoints, tls=foreign),
            "a wrong CA": at(secure.endpoints, tls=foreign),
            "an expired client certificate": at(secure.endpoints, tls=signed_identity(stage, secure, "old", 30, -48)),
            "a missing right": at(secure.endpoints, tls=add(stage, secure.certificates, "client", "stranger")),
            "a wrong port": at(one_port(plain.nodes[1].peer_address)),
            "another version": at(one_port(later)),
            "endpoints of two clusters": at(*(node.client_address for node in pair), subjects=list(map(spellings, pair))),
            "a full state": at(full.endpoints),
            "a mistyped variable": Setting({"LEASEHOLD_ENPOINTS": plain.endpoints}, [["LEASEHOLD_ENPOINTS"]]),
            "held, no wait": at(plain.endpoints),
            "only dead endpoints": at(*dead, subjects=[[closed]]),
            "dead endpoints and no majority": at(minority.running[0].client_address, *dead),
            "dead endpoints and no init": at(uninitialized.addresses[0], *dead),
            "dead endpoints and a node that needs TLS": at(secure.endpoints, *dead),
            "dead endpoints and another version": at(one_port(later), *dead),
        }
        for node in uninitialized.nodes.values():
            wait_for(lambda node=node: node.said(), TIMEOUT, "the start of a node")
        time.sleep(max(0, known_at - time.monotonic()))
        yield found


def check_rows(settings, acquire):
    """Plays all rows, and reports all faults together.

    `acquire` takes a setting and a timeout, and starts a call. It returns a function that waits for the error or None.
    """
    faults = []

    def judge(row, wait, seconds):
        try:
            error = wait(seconds) or {"code": "no error", "message": ""}
        except (AssertionError, subprocess.TimeoutExpired):
            return faults.append(f"{row.situation}: no end within {seconds} s")
        message = error["message"].lower()
        wanted = [[word] for word in row.words] + list(settings[row.situation].subjects)
        found = [f"the code is {error['code']}"] if error["code"] != row.code else []
        found += [f"lacks {forms[0]!r}" for forms in wanted if not any(form.lower() in message for form in forms)]
        found += [f"says {word!r}" for word in row.forbidden_words if word.lower() in message]
        faults.extend(f"{row.situation}: {fault}: {error['message']}" for fault in found)

    rows = [row for row in CAUSES + MIXTURES if row.situation in settings or "default" not in row.situation]
    outages = [(row, acquire(settings[row.situation], OUTAGE_TIMEOUT)) for row in rows if row.code in OUTAGES]
    for row in rows:
        if row.code not in OUTAGES:
            timeout, seconds = (60, AT_ONCE) if row.code in MISTAKES else (10, TIMEOUT)
            judge(row, acquire(settings[row.situation], timeout), seconds)
    for row, wait in outages:
        judge(row, wait, TIMEOUT)
    assert not faults, "\n".join(faults)


@pytest.mark.for_run(is_short=True)
def test_rule24_errors_name_their_causes(lab, settings):
    def acquire(setting, timeout):
        call = lab.start([], timeout, setting.prefix, **setting.variables).hold(NAME)
        return lambda seconds: call.ended(seconds).get("error")

    check_rows(settings, acquire)


def test_rule24_errors_of_the_command_line_name_their_causes(stage, settings):
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("LEASEHOLD_")}

    def acquire(setting, timeout):
        process = processes.start(
            [*setting.prefix, stage.binary, "acquire", NAME, "--ttl", "15s", "--timeout", f"{timeout}s", "-o", "json"],
            env=inherited | setting.variables,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
        )

        def wait(seconds):
            lines = process.communicate(timeout=seconds)[1].splitlines()
            error = process.returncode and json.loads(lines[-1])
            return error and {"code": error["error"], "message": error["message"]}

        return wait

    check_rows(settings, acquire)


@pytest.mark.short
@pytest.mark.not_for("swift", reason="it checks the identity of a node, and not its address")
def test_rule24_certificate_for_another_host_is_not_a_wrong_ca(lab, secure):
    alias = f"127.0.0.9:{free_base() + 1}"
    with contextlib.closing(Relay(alias, [secure.nodes[1].http_address])):
        driver = lab.start([], LEASEHOLD_ENDPOINTS=one_port(alias), LEASEHOLD_TLS=secure.trust)
        error = driver.hold(NAME).ended(TIMEOUT)["error"]
    assert error["code"] == "untrusted_node" and "cert renew --host" in error["message"], error


@contextlib.contextmanager
def first_connection(lab, **options):
    """Starts an acquire at a port where no node answers. Yields the call and its first connection."""
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(TIMEOUT)
        call = lab.start([f"127.0.0.1:{server.getsockname()[1]}"], **options).hold(NAME)
        with server.accept()[0] as connection:
            yield call, connection


@pytest.mark.short
def test_rule24_expired_certificate_of_a_node_is_not_a_wrong_ca(lab, secure):
    folder = add(lab.stage, secure.certificates, "client", lab.name)
    sign(secure.certificates, folder, "leasehold:node/1,IP:127.0.0.1", "20200101000000Z", "20200102000000Z", "serverAuth")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(f"{folder}/tls.crt", f"{folder}/tls.key")

    def shake_hands(connection, *_):
        with contextlib.suppress(OSError):
            context.wrap_socket(connection, server_side=True).close()

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), shake_hands) as server, contextlib.ExitStack() as cleanup:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        cleanup.callback(server.shutdown)
        driver = lab.start([f"127.0.0.1:{server.server_address[1]}"], LEASEHOLD_TLS=secure.trust)
        message = driver.hold(NAME).error("untrusted_node")["message"]
    assert "cert renew" in message and "clock" in message and "ca.crt" not in message, message


def test_rule24_pause_of_the_client_is_not_a_firewall(lab):
    with first_connection(lab, timeout=4) as (call, _):
        call.driver.signal(signal.SIGSTOP)
        time.sleep(4.5)
        call.driver.signal(signal.SIGCONT)
        message = call.error("unreachable")["message"]
    assert "this process was paused" in message and "firewall" not in message, message


def test_troubleshooting_has_the_words_of_every_cause():
    page = " ".join((TOP / "Tools/manual/operate/troubleshooting.md").read_text().lower().split())
    assert [(row.situation, word) for row in CAUSES for word in row.words if word.lower() not in page] == []


def start_standby(lab, op="hold", **variables):
    """Starts a driver with one call that waits."""
    driver = lab.start([], timeout=1, **variables)
    name = f"{lab.name}/{len(lab.drivers)}"
    if op == "hold":
        return driver.hold(name, wait="forever")
    keys = {"partitions": {"count": 1}, "job": {"once_for": "today", "wait_ms": 600_000}}.get(op, {})
    return driver.send(op, name=name, ttl_ms=15_000, **keys)


def check_waiting(calls, words=""):
    """Checks that each standby logs one warning with the words, and keeps waiting."""
    for call in calls:
        wait_for(lambda call=call: call.driver.messages or call.done, 10, f"a warning of {call}")
    # Several further requests fail in this time.
    time.sleep(3)
    for call in calls:
        assert not call.done, f"the standby {call} has ended: {call.done}"
        assert len(call.driver.messages) == 1, f"{call} repeats its warning: {call.driver.messages}"
        assert words in call.driver.messages[0].lower(), f"the warning of {call} has no cause: {call.driver.messages}"


@pytest.mark.for_run
def test_rule09_standby_warns_and_waits_behind_a_proxy_that_starts(lab):
    # The proxy refuses connections, closes them, or has no server yet.
    answers = [None, b""] + ([] if lab.library.is_native else [response(status, "no server") for status in (502, 503)])
    base = free_base()
    addresses = [f"127.0.0.1:{base + number + 1}" for number in range(len(answers))]
    with contextlib.ExitStack() as stack:
        for address, answer in zip(addresses[1:], answers[1:]):
            stack.enter_context(answering(address, lambda _, answer=answer: answer))
        calls = [start_standby(lab, LEASEHOLD_ENDPOINTS=one_port(address)) for address in addresses]
        check_waiting(calls)
    with contextlib.ExitStack() as stack:
        for address in addresses:
            stack.callback(Relay(address, lab.addresses([lab.cluster.leader()])).close)
        for call in calls:
            call.started()


@pytest.mark.for_run
def test_rule09_every_standby_warns_and_waits_at_the_default_endpoints(lab, namespace):
    ops = ["hold", "lead", "partitions", "job"] + ([] if lab.library.name == "run" else ["register"])
    calls = [start_standby(lab, op) for op in ops]
    check_waiting(calls, "connection refused")
    lab.cluster = Cluster(lab.stage, "default", nodes=1, http=True, base=7400)
    lab.cluster.start()
    for call in calls:
        call.started()
        if call.command["op"] == "register":
            lab.wait_for_claims(1, name=call.command["name"])


@pytest.mark.for_run
@pytest.mark.timeout(150)
def test_rule09_standby_repeats_its_warning_after_a_change_and_every_minute(lab):
    lab.cluster = Cluster(lab.stage, "uninitialized", nodes=1, http=True)
    messages = start_standby(lab, LEASEHOLD_ENDPOINTS=lab.cluster.endpoints).driver.messages

    def time_of_warning(number, seconds):
        wait_for(lambda: len(messages) >= number, seconds, f"warning {number} of the standby")
        return time.monotonic()

    first = time_of_warning(1, 10)
    lab.cluster.nodes[1].start()
    second = time_of_warning(2, TIMEOUT)
    assert second - first > 9, f"the second warning came after {second - first:.1f} s: {messages}"
    third = time_of_warning(3, 75)
    assert third - second > 55, f"the third warning came after {third - second:.1f} s: {messages}"
    assert all("leasehold init" in message for message in messages[1:]), messages


def check_warned_once(driver, tenure):
    wait_for(lambda: driver.messages, 10, "a warning about the expiration")
    tenure.check_held(1.5)
    assert len(driver.messages) == 1, f"the client repeats the warning: {driver.messages}"
    assert "expire" in driver.messages[0], driver.messages


@pytest.fixture(scope="module")
def expiring_identity(module_stage, secure):
    return signed_identity(module_stage, secure, "worker", 365, 24)


@pytest.mark.for_run(is_short=True)
def test_rule20_client_warns_before_its_certificate_expires(lab, secure, expiring_identity):
    lab.cluster = secure
    driver = lab.start(LEASEHOLD_TLS=expiring_identity)
    check_warned_once(driver, driver.hold(lab.name, ttl=3).started())


@pytest.mark.for_run
def test_rule20_client_warns_in_the_last_quarter_of_its_credential(lab, secure):
    lab.cluster, file, lifetime = secure, pathlib.Path(lab.stage.directory, "credential"), 50
    began = time.monotonic()
    file.write_text(secure.admin.value(None, "credential", "create", "client/worker", "--ttl", f"{lifetime}s")["secret"])
    driver = lab.start(LEASEHOLD_TLS=secure.trust, LEASEHOLD_CREDENTIAL_FILE=str(file))
    tenure = driver.hold(lab.name, ttl=3).started()
    tenure.check_held(began + 0.7 * lifetime - time.monotonic())
    assert not driver.messages, f"the warning is early: {driver.messages}"
    check_warned_once(driver, tenure)
