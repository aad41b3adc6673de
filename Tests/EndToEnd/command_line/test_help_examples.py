"""Runs the example in the help of every command. The manual's command reference is generated from the same text."""

import contextlib
import os
import pathlib
import re
import signal
import textwrap

import pytest

from harness import crontabs, processes
from harness.command_line import CommandLine
from harness.gateway import API, Caller, reachable
from harness.members import voters
from harness.ports import free_base
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for

#: A pattern for the output of each example. Some examples build on earlier ones.
WITH_DEV = {
    "run": r"under token \d",
    "status": "3 voters",
    "acquire": "ttl +1m",
    "renew": "valid for",
    "release": "released +yes",
    "update": "jobs/weekly",
    "transfer": r"token +\d",
    "cancel": "cancelled +yes",
    "get": "held +yes",
    "list": "jobs/shown",
    "watch": r"granted.*\n.*expired",
    "history": r"\d +released",
    "check": "current +yes",
    "partitions": "4 partitions, 1 worker",
    "job list": "jobs/report +ok",
    "job forget": "forgot the job",
    "service register": "upgrading",
    "service members": "10.0.0.7:80",
    "record get": "content +4711",
    "record list": "imports/invoices",
    "record put": r"version +\d",
    "record delete": "deleted +yes",
    "revoke": "ends +in",
    "pause": "billing/ is paused for 30m",
    "resume": "the pause of reports/ has ended",
    "quota list": "no quotas",
    "quota set": "limit +1000",
    "settings list": "automation +on",
    "settings set": "tenures-per-lease +32",
    "init": "already exists",
    "node health": "alive, ready",
    "node list": "3 +yes",
    "node transfer-leader": r"leader +\d",
    "node raise-level": "the level is",
    "backup save": "Saved from node",
    "backup inspect": "(?s)Saved from node.*VOTES",
    "backup restore": "Start this node",
    "backup end-quarantine": "leases are granted",
    "journal inspect": r"entry \d",
    "cert create": "certs/admin-ana",
    "cert node": "identifies node/d.example",
    "cert client": "identifies client/worker",
    "cert admin": "identifies admin/ben",
    "cert kubernetes-secret": "kind: Secret",
    "cert list": "admin/ben",
    "cert add-ca": "the old and the next CA",
    "cert renew": "node/d.example",
    "cert drop-old-ca": "the new CA only",
    "rule list": "version 0 of the rules",
    "credential create": "jobs/shown",
    "credential list": "billing cron",
    "bench": "ops +[1-9]",
    "completion": "complete .* leasehold",
    "version": r"leasehold \d",
}
AS_ADMINISTRATOR = {
    "rule add": "rules +1",
    "rule set": "rules +2",
    "rule check": "may hold",
    "rule block": "blocked +yes",
    "rule unblock": "blocked +no",
}
#: The voters after each example.
WITH_LEARNER = {"node promote": [1, 2, 3, 4], "node replace": [1, 2, 4], "node remove": [1, 2]}
WITH_OWN_TEST = ["dev", "serve", "gateway", "credential revoke", "crontab"]
#: What the `sleep 1` of an example waits for. A busy machine can take longer than that second.
AWAITED = {
    "partitions": "(for node in ${LEASEHOLD_ENDPOINTS//,/ }; do leasehold partitions orders --endpoints $node || exit; done)",
    "transfer": """leasehold get jobs/passed -o json | grep -q '"waiter_count": 1'""",
    "service register": "leasehold service members services/api | grep -q 10.0.0.1:80",
}


@contextlib.contextmanager
def running(stage, line, name, replacements=None):
    """Starts an example in the environment of `line`. Yields its shell and its log, and then kills what still runs."""
    text = textwrap.dedent(re.split(r"\nExample.*:\n", line.table(*name.split(), "--help"))[1])
    for shown, actual in ((replacements or {}) | {"/tmp/": f"{stage.directory}/"}).items():
        text = text.replace(shown, str(actual))
    if name in AWAITED:
        text = f"sleep() {{ until {AWAITED[name]}; do command sleep 0.05; done; }}\n{text}"
    environment = line.environment | {"PATH": f"{os.path.dirname(stage.binary)}:{os.environ['PATH']}"}
    log = pathlib.Path(stage.directory, f"{name}.txt")
    with open(log, "wb") as file:
        shell = processes.start(
            ["bash", "-ec", text], stdout=file, stderr=file, env=environment, cwd=stage.directory, start_new_session=True
        )
    try:
        yield shell, log
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)


def run(stage, line, name, replacements=None):
    """Returns the output of an example, which must succeed."""
    with running(stage, line, name, replacements) as (shell, log):
        assert shell.wait(60) == 0, f"exit status of the example of {name} ({log.read_text()})"
        return log.read_text()


def test_example_of_every_command_has_a_test(binary):
    names = re.findall(r"^  ([a-z-]+(?: [a-z-]+)?)  ", CommandLine(binary, "").table("help"), re.MULTILINE)
    assert sorted(names) == sorted([*WITH_DEV, *AS_ADMINISTRATOR, *WITH_LEARNER, *WITH_OWN_TEST])


def test_examples_work_with_dev(stage, dev):
    first = dev.endpoints.split(",")[0]
    wait_for(lambda: dev.line.run("node", "health", first, "--ready")[0] == 0, 30, "readiness of node 1")
    for name, pattern in WITH_DEV.items():
        assert re.search(pattern, run(stage, dev.line, name, {"127.0.0.1:7401": first})), name


def test_example_of_crontab_translates_its_file(stage):
    output = run(stage, CommandLine(stage.binary, ""), "crontab", {"zone UTC": f"zone {crontabs.ZONE}"})
    assert "leasehold run jobs/date --schedule" in output


def test_examples_work_for_an_administrator(stage):
    cluster = SecureCluster(stage, nodes=1, rule=None)
    cluster.start()
    pathlib.Path(stage.directory, "rules").write_text("client/worker hold jobs/\nclient/archiver backup\n")
    for name, pattern in AS_ADMINISTRATOR.items():
        assert re.search(pattern, run(stage, cluster.admin, name)), name


@pytest.mark.parametrize("name", WITH_LEARNER)
def test_example_changes_the_voters(stage, cluster, line, name):
    cluster.join(4)
    line.value(None, "settings", "set", "automation", "off")
    cluster.agree()
    run(stage, line, name)
    assert voters(line) == WITH_LEARNER[name]


def test_example_revokes_a_credential(stage, line):
    run(stage, line, "credential revoke", {"1042": line.value(None, "credential", "create", "client/worker")["id"]})
    assert line.value(None, "credential", "list") == []


def test_example_of_dev_starts_five_nodes(stage):
    port = free_base() + 1
    line = CommandLine(stage.binary, f"127.0.0.1:{port}")
    with running(stage, line, "dev", {"7801": port}) as (_, log):
        wait_for(lambda: "ready leader=" in log.read_text(), 60, f"the ready line in {log}")
        assert voters(line) == [1, 2, 3, 4, 5]


def test_example_of_serve_initializes_a_cluster(stage):
    port = free_base() + 1
    line = CommandLine(stage.binary, f"127.0.0.1:{port}")
    with running(stage, line, "serve", {"7801": port}) as (shell, log):
        assert shell.wait(60) == 0, log.read_text()
        assert voters(line) == [1]


def test_example_of_gateway_serves_the_leases_of_the_cluster(stage, cluster, line):
    address = f"127.0.0.1:{free_base() + 1}"
    token = line.value(None, "acquire", "a", "--ttl", "10m")["token"]
    with running(stage, line, "gateway", {"127.0.0.1:7700": address, "127.0.0.1 ": f"{cluster.addresses[0]} "}):
        wait_for(lambda: reachable(address), 30, "the gateway")
        assert Caller(address).get(f"{API}lease/a")["holders"][0]["token"] == token
