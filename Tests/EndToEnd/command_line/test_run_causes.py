"""`leasehold run` says why it has lost a lease, and why it starts no command."""

import json
import os
import pathlib
import signal
import sys

import pytest

from harness import network, processes
from harness.gateway import Caller, followers, metrics_of
from harness.rollback import SnapshottedNode
from harness.timing import wait_for

#: Each prepares /proc in a new PID namespace.
HIDING = {"hidepid": "mount -t proc -o hidepid=2,gid=1 proc /proc", "another PID namespace": "true"}
#: Leaves the process group, hides as ssh-agent does, and works until its file is removed.
HIDDEN_WORK = """
import ctypes, os, sys, time
if os.fork(): os.wait()
ctypes.CDLL(None).prctl(4, 0, 0, 0, 0)
os.setpgid(0, 0)
open(sys.argv[1], "w").close()
print("started", flush=True)
while os.path.exists(sys.argv[1]): time.sleep(0.05)
"""


class Runner:
    """A runner whose command has started. Its output and its errors go to one file."""

    def __init__(self, stage, line, *flags, prefix=(), command=("sh", "-c", "echo started; exec sleep 600")):
        self.log = pathlib.Path(stage.directory, "run.log")
        with self.log.open("w") as log:
            words = [*prefix, line.binary, "run", "job", "-o", "json", *flags, "--", *command]
            self.process = processes.start(words, env=line.environment, stdout=log, stderr=log)
        self.await_log("started")

    def await_log(self, text, count=1):
        wait_for(lambda: self.log.read_text().count(text) >= count, 45, f"{text!r} in {self.log}")

    def loss(self):
        assert self.process.wait(30) == 79
        return json.loads(self.log.read_text().splitlines()[-1])


@pytest.mark.nightly
@pytest.mark.parametrize("cause", ["no_leader", "unreachable"])
def test_loss_names_the_last_attempt(stage, cluster, line, cause):
    runner = Runner(stage, line, "--ttl", "8s")
    for node in followers(cluster) if cause == "no_leader" else cluster.running:
        node.kill()
    attempt = runner.loss()["last_attempt"]
    assert attempt["cause"] == cause and attempt["node"] in cluster.addresses and attempt["error"]


def test_pause_is_named_even_if_the_lease_outlasts_it(stage, line):
    runner = Runner(stage, line, "--ttl", "4s")
    (guardian,) = processes.children_of(runner.process.pid)
    runner.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: not processes.children_of(guardian), 30, "the end of the command")
    runner.process.send_signal(signal.SIGCONT)
    assert runner.loss()["reason"] == "process_paused"


def test_leader_reports_claims_from_its_future_once(stage):
    volume = SnapshottedNode(stage)
    claim = volume.cluster.client().acquire("job", 60)[0]
    volume.cluster.client().renew([(claim, "job"), (1, "job")])
    assert "claim_from_future" not in volume.node.said()
    volume.roll_back()
    client = volume.cluster.client()
    for _ in range(5):
        client.renew([(claim, "job")])
    caller = Caller(volume.node.http_address)
    wait_for(lambda: metrics_of(caller).get("leasehold_future_claims_total") == 5, 30, "the counter")
    volume.node.await_log("claim_from_future")
    assert volume.node.said().count("claim_from_future") == 1


@pytest.mark.nightly
def test_worker_waits_for_the_restore_of_a_rolled_back_cluster(stage):
    volume = SnapshottedNode(stage)
    runner = Runner(stage, volume.line, "--ttl", "3s", "--partitions", "1")
    volume.roll_back()
    runner.await_log("the cluster was rolled back")
    assert runner.log.read_text().count("started") == 1
    volume.restore()
    runner.await_log("started", 2)


@pytest.mark.nightly
@pytest.mark.parametrize("setting", HIDING)
def test_hidden_processes_need_a_flag_and_are_awaited(stage, line, setting):
    if not network.is_available():
        pytest.skip("needs the right to create namespaces")
    script = f'{HIDING[setting]}; setpriv --bounding-set -sys_ptrace --inh-caps -sys_ptrace "$@"; exit $?'
    prefix = ["unshare", "--pid", "--mount", "--kill-child", "sh", "-c", script, "sh"]
    status, _, error = processes.run([*prefix, line.binary, "run", "job", "--", "true"], 30, env=line.environment)
    assert status == 78 and "(processes_hidden)" in error and setting in error, error
    file = f"{stage.directory}/working"
    runner = Runner(
        stage, line, "--ttl", "3s", "--allow-hidden", prefix=prefix, command=[sys.executable, "-c", HIDDEN_WORK, file]
    )
    line.value(None, "revoke", "job")
    runner.await_log("still running after KILL")
    assert "was ended" not in runner.log.read_text()
    os.remove(file)
    assert runner.loss()["reason"] == "revoked"


@pytest.mark.parametrize("flags", [[], ["--partitions", "1"]], ids=["lease", "partitions"])
@pytest.mark.parametrize("fault", [pytest.param("SIGSTOP", marks=pytest.mark.nightly), "SIGKILL"])
def test_runner_replaces_its_guardian_without_a_list_of_processes(stage, line, flags, fault):
    if not network.is_available():
        pytest.skip("needs the right to create namespaces")
    prefix, command = ["unshare", "--pid", "--kill-child"], ["sh", "-c", "sleep 600 & sleep 1; echo started; wait"]
    runner = Runner(stage, line, "--ttl", "3s", "--allow-hidden", *flags, prefix=prefix, command=command)
    family = [runner.process.pid]
    for _ in range(4):
        family += processes.children_of(family[-1])
    _, _, guardian, _, work = family
    os.kill(guardian, signal.Signals[fault])
    if fault == "SIGSTOP":
        line.value(None, "revoke", "job/0" if flags else "job")
    wait_for(lambda: not os.path.exists(f"/proc/{work}"), 15, "the end of the command's process group")
