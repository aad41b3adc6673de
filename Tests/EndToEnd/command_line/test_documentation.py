"""The documented JSON keys and the examples in the help agree with the commands."""

import os
import re

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import GRANT, check_documented
from harness.timing import wait_for

#: Commands with their arguments, for a lease that is held.
ARGUMENTS = {
    "acquire": "{name}/other --ttl 60s --value x",
    "renew": "{name} --claim {claim}",
    "update": "{name} --claim {claim} --value y",
    "get": "{name}",
    "list": "{name}",
    "service members": "{name}",
    "check": "{name} --token {token}",
    "watch --holders": "{name} --count 1",
    "watch": "{name} --after 1 --count 1",
    "revoke": "{name} --now",
    "release": "{name} --claim {claim}",
    "cancel": "{name} 00000000000000aa-1",
    "rule check": "admin/ana hold {name}",
    "version": "",
    "init": "",
    "status": "",
    "node list": "",
    "bench": "read --duration 1s",
}
#: What the `sleep 1` of an example waits for. A busy machine can take longer than that second.
AWAITED = {
    "partitions": "(for node in ${LEASEHOLD_ENDPOINTS//,/ }; do leasehold partitions orders --endpoints $node || exit; done)",
    "transfer": """leasehold get jobs/passed -o json | grep -q '"waiter_count": 1'""",
    "service register": "leasehold service members services/api | grep -q 10.0.0.1:80",
}


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "documented", nodes=1)
    cluster.start()
    return cluster


@pytest.mark.parametrize("command", ARGUMENTS, ids=lambda command: command.replace(" ", "_"))
def test_command_writes_the_documented_keys(line, command):
    tenure = line.value(GRANT, "acquire", f"documented/{command.replace(' ', '-')}", "--ttl", "10m", "--value", "x")
    check_documented(line, command, *ARGUMENTS[command].format(**tenure).split())


def test_history_writes_the_documented_keys(line):
    line.value(GRANT, "acquire", "past", "--ttl", "10m")
    line.value(None, "revoke", "past", "--now")
    check_documented(line, "history", "past")


def test_quota_commands_write_the_documented_keys(line):
    check_documented(line, "quota set", "limited/", "5")
    check_documented(line, "quota list")
    check_documented(line, "quota set", "limited/", "unlimited")


def test_snapshot_commands_write_the_documented_keys(stage, line):
    check_documented(line, "backup save", f"{stage.directory}/documented.backup")
    check_documented(line, "backup inspect", f"{stage.directory}/documented.backup")


def test_version_flag_prints_the_same_as_the_command(line):
    assert line.table("--version") == line.table("version"), "output of --version"


def test_example_in_the_help_of_every_command_works(stage, dev):
    """Some examples build on earlier ones, so they run in the order of the help."""
    line = dev.line
    wait_for(lambda: line.run("node", "health", dev.endpoints.split(",")[0], "--ready")[0] == 0, 30, "readiness of node 1")
    folder = f"{stage.directory}/bin"
    os.makedirs(folder)
    os.symlink(stage.binary, f"{folder}/leasehold")
    environment = dict(line.environment, PATH=f"{folder}:{os.environ['PATH']}")
    with open(f"{stage.directory}/rules", "w", encoding="utf-8") as file:
        file.write("client/worker hold jobs/\n")
    _, overview, _ = line.run("help")
    names = re.findall(r"^  ([a-z-]+(?: [a-z-]+)?)  ", overview, re.MULTILINE)
    assert len(names) >= 60, f"too few commands in the help: {names}"
    for name in names:
        text = line.table(*name.split(), "--help")
        heading = re.search(r"^Example(?:, (.*))?:$", text, re.MULTILINE)
        assert heading, f"the help of {name} has no example"
        example = "\n".join(part.strip() for part in text[heading.end() + 1 :].splitlines())
        # These run until they are stopped, use fixed ports, or need a fourth node or the ID of a credential.
        if name in ("dev", "serve", "gateway", "credential revoke") or "node 4" in (heading[1] or "") or name == "node remove":
            continue
        example = example.replace("127.0.0.1:7401", dev.endpoints.split(",")[0]).replace("/tmp/", f"{stage.directory}/")
        if name in AWAITED:
            example = f"sleep() {{ until {AWAITED[name]}; do command sleep 0.05; done; }}\n{example}"
        status, _, error = processes.run(["bash", "-ec", example], 30, env=environment, cwd=stage.directory)
        # Without TLS, nobody is an administrator. The tests in `security` run these commands as one.
        expected = 77 if heading[1] == "as an administrator" else 0
        assert status == expected, f"exit status of the example of {name}: {example!r} ({error.strip()})"
