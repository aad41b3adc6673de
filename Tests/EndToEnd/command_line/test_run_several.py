"""`leasehold run` with several leases, nested runs, a capacity, a lock-delay and a longest time to hold."""

import json
import os
import pathlib
import signal
import subprocess

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import GRANT, RELEASE
from harness.timing import wait_for
from programs.worker import identity


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "several", nodes=1)
    cluster.start()
    return cluster


@pytest.fixture
def names(stage):
    """Three names of this test, in byte order."""
    return [f"{pathlib.Path(stage.directory).name}/{letter}" for letter in "abc"]


def start(line, *words, script="echo $$; exec sleep 1000"):
    """Starts a runner. By default, its command prints its process ID and waits."""
    command = [line.binary, "run", *words, "-o", "json", "--", "sh", "-c", script]
    return processes.start(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=line.environment)


def error_of(runner):
    """The exit status and the JSON error of a runner."""
    _, error = runner.communicate(timeout=30)
    return runner.returncode, json.loads(error.splitlines()[-1])


def holders(line, name):
    return line.value(None, "get", name)["holders"]


def hold(line, name):
    return line.value(GRANT, "acquire", name, "--ttl", "10m")["claim"]


def wait_for_waiter(line, name):
    wait_for(lambda: line.value(None, "get", name)["waiter_count"] == 1, 30, f"a waiter for {name}")


def test_command_gets_its_leases_in_the_order_of_the_command_line(line, names):
    a, b, _ = names
    status, output, _ = line.run("run", b, a, b, "--", "env")
    variables = dict(row.split("=", 1) for row in output.splitlines() if row.startswith("LEASE_"))
    assert (status, variables["LEASE_COUNT"]) == (0, "3")
    assert [variables[f"LEASE_NAME{suffix}"] for suffix in ("", "_1", "_2", "_3")] == [b, b, a, b]
    assert variables["LEASE_TOKEN"] == variables["LEASE_TOKEN_1"] == variables["LEASE_TOKEN_3"]
    assert int(variables["LEASE_TOKEN_2"]) < int(variables["LEASE_TOKEN_1"]), "order of the grants"
    assert holders(line, a) == holders(line, b) == []


def test_runs_with_opposite_orders_do_not_deadlock(line, names):
    a, b, _ = names
    claims = {name: hold(line, name) for name in (a, b)}
    runners = [start(line, *order, "--wait", "forever", script="true") for order in ((a, b), (b, a))]
    wait_for(lambda: line.value(None, "get", a)["waiter_count"] == 2, 30, "both runners in the queue of the first lease")
    for name, claim in claims.items():
        line.value(RELEASE, "release", name, "--claim", claim)
    assert [runner.wait(30) for runner in runners] == [0, 0]


def test_refusal_of_one_lease_releases_the_others(line, names):
    a, b, c = names
    hold(line, c)
    status, error = error_of(start(line, c, b, a, "--ttl", "10m", "--wait", "100ms"))
    assert (status, error["error"], error["name"]) == (75, "held", c)
    assert holders(line, a) == holders(line, b) == []


def test_signal_during_the_wait_releases_all_leases(line, names):
    a, b, _ = names
    hold(line, b)
    runner = start(line, a, b, "--ttl", "10m", "--wait", "forever")
    wait_for_waiter(line, b)
    runner.terminate()
    assert runner.wait(30) == -signal.SIGTERM
    assert holders(line, a) == []


def test_loss_during_the_wait_releases_all_leases_and_starts_again(line, names):
    a, b, c = names
    last = hold(line, c)
    runner = start(line, a, b, c, "--ttl", "6s", "--wait", "forever", script="true")
    wait_for_waiter(line, c)
    successor = processes.start([line.binary, "acquire", a, "--ttl", "10m", "--wait", "forever"], env=line.environment)
    wait_for_waiter(line, a)
    line.value(None, "revoke", a, "--now")
    assert successor.wait(30) == 0
    wait_for_waiter(line, a)
    assert holders(line, b) == [], "a lease that is held during the wait for a lower name"
    line.value(RELEASE, "release", c, "--claim", last)
    line.value(RELEASE, "release", a, "--claim", holders(line, a)[0]["claim"])
    assert runner.wait(30) == 0


def test_loss_of_one_lease_ends_the_command_and_releases_the_other(line, names):
    a, b, _ = names
    runner = start(line, a, b, "--ttl", "6s")
    command = int(runner.stdout.readline())
    line.value(None, "revoke", b, "--now")
    status, error = error_of(runner)
    assert (status, error["reason"]) == (79, "revoked") and b in error["message"]
    assert identity(command) is None and holders(line, a) == []


def test_guardian_releases_all_leases_of_a_killed_runner(line, names):
    runner = start(line, *names, "--ttl", "10m")
    command = int(runner.stdout.readline())
    runner.kill()
    wait_for(lambda: not any(holders(line, name) for name in names), 30, "the release of all leases")
    assert identity(command) is None


def test_nested_run_of_a_held_lease_is_an_error(line, names):
    a, b, c = names
    nested = ["run", a, b, "--", line.binary, "run", c, "--", line.binary, "run", b, "--wait", "forever", "-o", "json"]
    status, _, error = line.run(*nested, "--", "true")
    error = json.loads(error.splitlines()[-1])
    assert (status, error["error"], error["name"]) == (64, "deadlock", b)


def test_nested_run_hides_the_variables_of_the_outer_leases(line, names):
    a, b, c = names
    inner = ["--", line.binary, "run", c, "--", "sh", "-c", 'echo "$LEASE_NAME,$LEASE_NAME_2,$LEASE_RECORD"']
    assert [line.run("run", a, flag, *inner)[1] for flag in (b, "--record")] == [f"{c},,\n"] * 2


def test_nested_run_is_allowed_on_another_cluster_and_after_the_outer_run(stage, line, names):
    a = names[0]
    other = Cluster(stage, "other", nodes=1)
    other.start()
    assert line.run("run", a, "--", line.binary, "run", a, "--endpoints", other.endpoints, "--", "true")[0] == 0
    line.environment["LEASE_HELD"] = line.run("run", a, "--", "printenv", "LEASE_HELD")[1].strip()
    assert line.run("run", a, "--", "true")[0] == 0


@pytest.mark.parametrize(
    "words",
    [
        "a b --record",
        "a b --once-per 1h",
        "a --once-per 1h --capacity 2",
        "a --max-hold 0s",
        "a " * 101,
        "a b --partitions 2",
        "a --partitions 2 --shared",
    ],
    ids=range(7),
)
def test_impossible_combination_is_a_usage_error(line, words):
    status, error = error_of(start(line, *words.split()))
    assert (status, error["error"]) == (64, "usage")


def test_capacity_limits_the_commands_that_run_together(line, names):
    words = [names[0], "--capacity", "2", "--ttl", "10m"]
    runners = [start(line, *words) for _ in range(2)]
    assert all(runner.stdout.readline() for runner in runners)
    assert error_of(start(line, *words))[0] == 75


def test_readers_run_together_and_keep_a_writer_out(line, names):
    readers = [start(line, names[0], "--shared", "--ttl", "10m") for _ in range(3)]
    assert all(reader.stdout.readline() for reader in readers)
    assert error_of(start(line, names[0]))[0] == 75


def test_holder_of_a_permit_does_not_overwrite_a_newer_record(line, names):
    words = ["run", names[0], "--capacity", "2", "--record", "--", "sh", "-c"]
    assert line.run(*words, 'printf first > "$LEASE_RECORD"')[0] == 0
    # The inner run stands for another machine.
    script = 'printf outer > "$LEASE_RECORD"; LEASE_HELD= "$@"'
    status, _, error = line.run(*words, script, "sh", line.binary, *words, 'printf inner > "$LEASE_RECORD"')
    assert status == 75 and "(version_mismatch)" in error
    assert line.value(None, "record", "get", names[0])["content"] == "inner"


def test_lock_delay_follows_an_expiration_but_not_a_release(line, names):
    a = names[0]
    assert line.run("run", a, "--lock-delay", "10m", "--", "true")[0] == 0
    runner = start(line, a, "--lock-delay", "10m", "--ttl", "2s")
    runner.stdout.readline()
    runner.send_signal(signal.SIGSTOP)
    wait_for(lambda: not holders(line, a), 30, "the expiration", interval=0.2)
    status, error = error_of(start(line, a))
    assert status == 75 and error["remaining_ms"] > 500_000
    runner.kill()


def test_command_is_ended_after_max_hold_and_can_save_its_record(line, names):
    script = """trap 'printf checkpoint > "$LEASE_RECORD"; exit 0' TERM; sleep 1000 & wait"""
    status, error = error_of(start(line, names[0], "--ttl", "10m", "--max-hold", "2s", "--record", script=script))
    assert (status, error["error"]) == (124, "max_hold_exceeded")
    assert holders(line, names[0]) == []
    assert line.value(None, "record", "get", names[0])["content"] == "checkpoint"


@pytest.mark.parametrize("stopped", ["runner", "guardian"])
def test_max_hold_is_enforced_while_one_process_is_stopped(line, names, stopped):
    words = [names[0], "--ttl", "10m", "--max-hold", "2s", "--grace", "100ms"]
    runner = start(line, *words, script="trap '' TERM; echo $$ $PPID; exec sleep 1000")
    command, guardian = map(int, runner.stdout.readline().split())
    os.kill(runner.pid if stopped == "runner" else guardian, signal.SIGSTOP)
    wait_for(lambda: identity(command) is None, 30, "the end of the command")
    runner.send_signal(signal.SIGCONT)
    assert error_of(runner)[0] == 124
