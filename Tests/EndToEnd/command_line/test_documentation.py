"""The documented JSON keys agree with the commands."""

import pytest

from harness.cluster import Cluster
from harness.command_line import GRANT, check_documented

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


def test_pause_commands_write_the_documented_keys(line):
    check_documented(line, "pause", "paused/")
    check_documented(line, "resume", "paused/")


def test_snapshot_commands_write_the_documented_keys(stage, line):
    check_documented(line, "backup save", f"{stage.directory}/documented.backup")
    check_documented(line, "backup inspect", f"{stage.directory}/documented.backup")


def test_version_flag_prints_the_same_as_the_command(line):
    assert line.table("--version") == line.table("version"), "output of --version"
