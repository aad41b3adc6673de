"""Commands that wait for a lease follow the classes of errors."""

import json
import os
import pathlib
import select

import pytest

from harness import processes
from harness.access import new_credential, set_rules
from harness.cluster import Cluster
from harness.gateway import SecureCluster, paused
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


@pytest.mark.nightly
@pytest.mark.parametrize("command", [["acquire"], ["run", "--", "true"]], ids=["acquire", "run"])
def test_standby_that_was_queued_waits_until_its_right_is_back(stage, command):
    cluster = SecureCluster(stage)
    admin, credential = cluster.admin, pathlib.Path(stage.directory, "credential")
    set_rules(stage, admin, "client/worker hold a\n")
    credential.touch(0o600)
    credential.write_text(new_credential(admin)[1])
    claim = admin.value(None, "acquire", "a", "--ttl", "10m")["claim"]
    # Only a terminal shows that the command knows of its claim.
    near, far = os.openpty()
    standby = processes.start(
        [stage.binary, command[0], "a", "--wait", "forever", "--ttl", "4s", *command[1:]],
        stderr=far,
        env=admin.environment | {"LEASEHOLD_TLS": cluster.trust, "LEASEHOLD_CREDENTIAL_FILE": str(credential)},
    )
    shown = bytearray()

    def shows(words):
        if select.select([near], [], [], 0)[0]:
            shown.extend(os.read(near, 4096))
        return words in shown

    wait_for(lambda: shows(b"in the queue"), 30, "a queued claim")
    with paused(standby):
        wait_for(lambda: admin.value(None, "get", "a")["waiter_count"] == 0, 30, "the expiration of the claim", 0.5)
        set_rules(stage, admin, "client/worker hold b\n")
    wait_for(lambda: shows(b"client/worker"), 30, "the refusal")
    set_rules(stage, admin, "client/worker hold a\n")
    admin.value(None, "release", "a", "--claim", claim)
    assert standby.wait(30) == 0, shown
    os.close(near)
    os.close(far)


def test_final_error_ends_a_standby(line):
    status, _, text = line.run("run", "short", "--ttl", "48h", "--wait", "forever", "-o", "json", "--", "true")
    assert (status, json.loads(text.splitlines()[-1])["class"]) == (64, "final")
