"""Commands that wait for a lease follow the classes of errors."""

import json
import pathlib

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.timing import wait_for

STANDBYS = {
    "run": "run {} --wait forever -- sleep 600",
    "acquire": "acquire {} --wait forever --ttl 10m",
    "register": "service register {} --value v",
}


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "standbys", nodes=1)
    cluster.start()
    return cluster


@pytest.mark.parametrize("name", STANDBYS)
def test_standby_waits_until_the_quota_has_room(stage, line, name):
    line.value(None, "quota", "set", name, "0")
    log = pathlib.Path(stage.directory, "standby.log")
    with log.open("wb") as output:
        words = STANDBYS[name].format(name).split()
        standby = processes.start([line.binary, *words], stdout=output, stderr=output, env=line.environment)
    wait_for(lambda: "a quota allows no claims" in log.read_text(), 30, "a warning about the quota")
    line.value(None, "quota", "set", name, "1")
    wait_for(lambda: line.value(None, "get", name)["holders"], 30, "the grant")
    standby.terminate()
    standby.wait(30)


@pytest.mark.parametrize("command", [["acquire"], ["run", "--", "true"]], ids=["acquire", "run"])
def test_wait_that_times_out_under_a_full_quota_names_the_holder(line, command):
    name = f"full/{command[0]}"
    line.value(None, "quota", "set", name, "1")
    line.value(None, "acquire", name, "--ttl", "10m", "--holder", "first")
    status, _, text = line.run(command[0], name, "--wait", "300ms", "-o", "json", *command[1:])
    error = json.loads(text.splitlines()[-1])
    assert (status, error["error"], error["class"], error["holder"]) == (75, "held", "busy", "first")


def test_final_error_ends_a_standby(line):
    status, _, text = line.run("run", "short", "--ttl", "48h", "--wait", "forever", "-o", "json", "--", "true")
    assert (status, json.loads(text.splitlines()[-1])["class"]) == (64, "final")
